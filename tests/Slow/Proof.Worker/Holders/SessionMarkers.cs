using System.Globalization;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Proof.Worker.Holders;

/// <summary>Creates one ephemeral marker znode per session, so that other processes can check whether the session has ended.</summary>
internal sealed class SessionMarkers(ICoordinationClient client, ZnodePath parent)
{
    private string _last = "";

    /// <summary>The parent of the marker znodes. It exists before the first contender starts.</summary>
    public ZnodePath Parent { get; } = parent;

    /// <summary>Returns the path of the marker znode for the lock's session, and creates the znode if necessary.</summary>
    /// <exception cref="SessionLostException">The lock is lost.</exception>
    public async Task<string> EnsureAsync(IFenced hold)
    {
        Znode contender = await client.TryGetAsync(hold.HolderPath!.Value)
            ?? throw new SessionLostException("The lock's znode was deleted.", hold.HolderPath);
        long session = contender.Stat.EphemeralOwner;
        ZnodePath path = Parent.Child(session.ToString("x", CultureInfo.InvariantCulture));
        if (string.Equals(_last, path.Value, StringComparison.Ordinal))
            return path.Value;

        try
        {
            Znode mark = await client.CreateAsync(path, options: new CreateOptions { Kind = CreateKind.Ephemeral });
            if (mark.Stat.EphemeralOwner != session)
            {
                // The session changed during the create, so the new session owns a marker named after the lost one. Delete the marker, or
                // the lost session would appear alive.
                await client.DeleteAsync(path);
                throw new SessionLostException("The session changed while its marker znode was being created.", path);
            }
        }
        catch (ZnodeExistsException)
        {
            // Another contender in this process created the marker first.
        }

        return _last = path.Value;
    }
}
