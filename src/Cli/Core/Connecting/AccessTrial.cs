namespace Coordination.Cli;

/// <summary>Finds out whether a server admits a client. To that client, a rejection can look exactly like a broken connection.</summary>
internal static class AccessTrial
{
    /// <summary>A failure counts as a rejection only if it repeats, and the server answers a client that it is known to admit in between.</summary>
    /// <returns>Null if the server did not answer that client either.</returns>
    public static async Task<bool?> RunAsync(Func<Task<bool>> attempt, Func<Task<bool>> admitted)
    {
        if (await attempt())
            return true;
        return await admitted() ? await attempt() : null;
    }
}
