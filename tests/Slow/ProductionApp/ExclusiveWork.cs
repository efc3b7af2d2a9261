using Coordination.Client;

namespace Coordination.ProductionApp;

/// <summary>Work that detects a second holder of its lock on the same machine, without asking the ensemble.</summary>
internal static class ExclusiveWork
{
    /// <returns>The version that the write gave the znode <c>/exclusive</c>, or <c>overlap</c>.</returns>
    public static async Task<string> RunAsync(ICoordinationClient client, IHostEnvironment host, CancellationToken ct)
    {
        await using FileStream? marker = TryOpen(Path.Combine(host.ContentRootPath, "..", "exclusive.marker"));
        return marker is null ? "overlap" : $"{(await client.CreateOrSetAsync("/exclusive", "written", ct)).Version}";
    }

    public static FileStream? TryOpen(string path)
    {
        try
        {
            return new(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
        }
        catch (IOException)
        {
            return null;
        }
    }
}
