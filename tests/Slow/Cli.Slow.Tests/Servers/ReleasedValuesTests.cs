using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Servers;

public sealed class ReleasedValuesTests
{
    public static TheoryData<string> Releases => [.. ReleasedFiles.Since("0.5.0")];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task The_values_from_the_init_command_of_an_earlier_release_give_three_secured_members(string release)
    {
        using TempDirectory home = new("helm-");
        string values = ReleasedFiles.PathOf(release, "chart", "values.yaml");

        string manifests = await HelmChart.RunAsync(home, "template", "zk", HelmChart.Folder, "--namespace", "shop", "--values", values);

        string[] expected = ["replicas: 3", "sslQuorum=true", "enforce.auth.enabled=true", "coordination.inheritAcls=true", "zk-coordination-members"];
        Assert.All(expected, text => Assert.Contains(text, manifests, StringComparison.Ordinal));
    }
}
