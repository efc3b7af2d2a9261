using System.Text;
using Coordination.Client;

namespace LiveBoard;

/// <summary>Writes the znode from which every instance reads <see cref="BoardSettings.Motto"/>.</summary>
internal static class BoardMotto
{
    private static readonly CreateOptions WithParents = new() { CreateParents = true };

    public static async Task SaveAsync(ICoordinationClient client, string text, CancellationToken cancellationToken)
    {
        byte[] data = Encoding.UTF8.GetBytes(text);
        while (true)
        {
            try
            {
                if (await client.ExistsAsync(BoardSettings.MottoPath, cancellationToken) is null)
                    await client.CreateAsync(BoardSettings.MottoPath, data, WithParents, cancellationToken);
                else
                    await client.SetAsync(BoardSettings.MottoPath, data, cancellationToken: cancellationToken);
                return;
            }
            catch (CoordinationException e) when (e is OutcomeUnknownException or ZnodeExistsException)
            {
                // The reply was lost, or another instance created the znode first. Writing the same text again is safe.
            }
        }
    }
}
