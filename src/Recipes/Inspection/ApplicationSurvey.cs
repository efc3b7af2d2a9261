using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>Describes the part of the <see cref="ApplicationRegistry"/> that a client can read. One bad record does not hide the others.</summary>
/// <param name="Applications">The applications, ordered by name.</param>
/// <param name="Damaged">The paths of the records that are not valid.</param>
internal sealed record ApplicationSurvey(IReadOnlyList<RegisteredApplication> Applications, IReadOnlyList<ZnodePath> Damaged)
{
    /// <summary>Reads the registry, and leaves out the records that the client has no permission to read.</summary>
    /// <param name="client">The client. With a chroot, it sees no applications.</param>
    /// <param name="cancellationToken">A token that cancels the read.</param>
    /// <returns>The survey.</returns>
    public static async Task<ApplicationSurvey> ReadAsync(ICoordinationClient client, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await LeaveContext.Now();
        IReadOnlyList<string> names;
        try
        {
            names = (await client.GetChildrenAsync(ApplicationRegistry.RegistryPath, cancellationToken)).Names;
        }
        catch (CoordinationException e) when (e is ZnodeNotFoundException or AccessDeniedException)
        {
            return new([], []);
        }

        ApplicationSurvey[] each = await Task.WhenAll(names.Order(StringComparer.Ordinal).Select(ReadOneAsync));
        return new([.. each.SelectMany(static one => one.Applications)], [.. each.SelectMany(static one => one.Damaged)]);

        async Task<ApplicationSurvey> ReadOneAsync(string name)
        {
            try
            {
                return new(await ApplicationRegistry.FindAsync(client, name, cancellationToken) is { } found ? [found] : [], []);
            }
            catch (AccessDeniedException)
            {
                return new([], []);
            }
            catch (InvalidDataException)
            {
                return new([], [ApplicationRegistry.RegistryPath / name]);
            }
        }
    }

    /// <summary>Returns the application roots under a znode, at which a walk can continue if it may not list that znode.</summary>
    /// <param name="path">The path of the znode.</param>
    /// <returns>The roots, without the path itself.</returns>
    public IEnumerable<ZnodePath> GetRootsUnder(ZnodePath path) =>
        Applications.Select(static application => application.Root).Where(root => root != path && root.IsAtOrBelow(path));
}
