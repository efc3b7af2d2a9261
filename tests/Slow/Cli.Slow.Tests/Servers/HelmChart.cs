using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Servers;

/// <summary>Runs <c>helm</c> without a cluster. Skips the current test if Helm is not installed.</summary>
internal static class HelmChart
{
    /// <summary>The argument that chooses an ensemble without TLS. Later arguments override it.</summary>
    public const string Open = "--set=tls.client.enabled=false,tls.members.enabled=false";

    private static readonly string Root = RepositoryRoot.Combine();

    public static string Folder { get; } = Path.Combine(Root, "deploy/helm/coordination");

    /// <summary>Runs <c>helm</c> and returns its output. Throws <see cref="InvalidOperationException"/> if it fails.</summary>
    public static Task<string> RunAsync(TempDirectory home, params string[] arguments)
    {
        string? helm = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .Append(Path.Combine(Root, "artifacts/tools/bin"))
            .Select(static directory => Path.Combine(directory, "helm")).FirstOrDefault(File.Exists);
        Assert.SkipWhen(helm is null && Environment.GetEnvironmentVariable(Peers.RequiredVariable) != "1", "Run eng/install-helm.sh.");
        Assert.True(helm is not null, "helm is not installed. Run eng/install-helm.sh.");
        var variables = new Dictionary<string, string?> { ["HOME"] = home.Path, ["KUBECONFIG"] = null };
        return ProcessRunner.CheckAsync(
            helm, arguments, new() { Environment = variables, Timeout = Hang.Limit }, TestContext.Current.CancellationToken);
    }

    /// <summary>Renders the release <c>zk</c>, which is open by default, with values of the form <c>name=value</c>.</summary>
    public static Task<string> RenderAsync(TempDirectory home, params string[] values) =>
        RunAsync(home, ["template", "zk", Folder, Open, .. values.Select(static value => $"--set={value}")]);

    public static string ConfigurationIn(string manifests) => string.Concat(
        manifests.Split("zoo.cfg: |\n")[1].Split('\n').TakeWhile(static line => line.StartsWith("    ", StringComparison.Ordinal))
            .Select(static line => $"{line.Trim()}\n"));
}
