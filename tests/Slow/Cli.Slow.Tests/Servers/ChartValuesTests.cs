using System.Text.RegularExpressions;
using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Servers;

public sealed class ChartValuesTests : IDisposable
{
    // The defaults of release 0.1.1. `helm upgrade --reuse-values` uses them instead of values.yaml.
    private const string ReleasedValues = """
        replicas: 3
        image: { repository: coordination, tag: "", pullPolicy: IfNotPresent }
        imagePullSecrets: []
        bootstrap: null
        ports: { client: 2181, quorum: 2888, election: 3888, admin: 8080, metrics: 7000 }
        clusterDomain: cluster.local
        retainHistoryInMinutes: 1440
        superuser: { existingSecret: "", key: superDigest }
        config: {}
        extraEnv: []
        extraVolumes: []
        extraVolumeMounts: []
        persistence: { size: 10Gi, storageClass: "" }
        resources: { requests: { cpu: 250m, memory: 1Gi }, limits: { memory: 1Gi } }
        antiAffinity: required
        networkPolicy: { enabled: true }
        startupTimeoutSeconds: 600
        podAnnotations: {}
        nodeSelector: {}
        tolerations: []
        priorityClassName: ""
        """;

    private const string Everything = "tls.client.enabled=true,tls.client.existingSecret=a,tls.members.enabled=true,"
        + "tls.members.existingSecret=b,sessionSecret.existingSecret=c,superuser.existingSecret=d,backup.enabled=true,"
        + "backup.existingClaim=e,serviceMonitor.enabled=true,podLabels.team=7,inheritAcls=true";

    private const string Certificates = "tls.client.enabled=true,tls.client.existingSecret=a,tls.members.enabled=true,"
        + "tls.members.existingSecret=b,tls.admin.enabled=true,superuser.subject=CN=admin,backup.enabled=true,backup.existingClaim=e";

    private readonly TempDirectory _home = new();

    [Fact]
    public async Task An_installation_and_an_upgrade_render_the_same_manifests()
    {
        string installed = await HelmChart.RenderAsync(_home);

        Assert.Equal(installed, await HelmChart.RunAsync(_home, "template", "zk", HelmChart.Folder, "--is-upgrade"));
        Assert.Equal(installed, await HelmChart.RenderAsync(_home, "bootstrap=true"));
        Assert.Contains("db.autocreate=false", installed, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("replicas=3", "client")]
    [InlineData("tls.members.enabled=true,tls.members.existingSecret=b", "client")]
    [InlineData("tls.client.enabled=true,tls.client.existingSecret=a", "members")]
    [InlineData("tls.client.enabled=false", "members")]
    public async Task A_new_installation_must_choose_TLS_or_an_open_ensemble(string values, string missing)
    {
        string[] command = ["template", "zk", HelmChart.Folder, "--set", values];

        InvalidOperationException rejection = await Assert.ThrowsAsync<InvalidOperationException>(() => HelmChart.RunAsync(_home, command));

        Assert.Contains($"tls.{missing}.enabled is not set", rejection.Message, StringComparison.Ordinal);
        Assert.Equal(missing == "client", rejection.Message.Contains("--set tls.client.enabled=false", StringComparison.Ordinal));
        Assert.Contains("kind: StatefulSet", await HelmChart.RunAsync(_home, [.. command, HelmChart.Open]), StringComparison.Ordinal);
        Assert.Contains("kind: StatefulSet", await HelmChart.RunAsync(_home, [.. command, "--is-upgrade"]), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("replicas=1", "")]
    [InlineData("replicas=3", "joinDelaySeconds=35")]
    [InlineData("replicas=5", "joinDelaySeconds=18")]
    [InlineData("replicas=7", "joinDelaySeconds=12")]
    [InlineData("minReadySeconds=0", "")]
    [InlineData("minReadySeconds=65", "joinDelaySeconds=65")]
    [InlineData("image.tag=latest,replicas=5", "joinDelaySeconds=18")]
    [InlineData("image.tag=build-7,image.version=0.10.0", "joinDelaySeconds=35")]
    public async Task A_new_pod_pauses_once(string values, string pause)
    {
        Assert.Equal(pause, await PausesAsync(values, "1.33.4"));
        Assert.Equal(pause, await PausesAsync(values, "1.34.0-gke.1"));
    }

    [Fact]
    public async Task The_packaged_chart_has_the_restore_script()
    {
        await HelmChart.RunAsync(_home, "package", HelmChart.Folder, "--destination", _home.Path);
        await ProcessRunner.CheckAsync("tar", ["-xzf", Directory.GetFiles(_home.Path, "*.tgz").Single(), "-C", _home.Path]);

        string help = await ProcessRunner.CheckAsync("bash", [_home.Combine("coordination/restore.sh"), "--help"]);

        Assert.Contains("restore FILE", help, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ACL_inheritance_is_off_by_default_and_needs_a_session_secret()
    {
        Assert.DoesNotContain("inheritAcls", await HelmChart.RenderAsync(_home), StringComparison.Ordinal);
        Assert.Contains("coordination.inheritAcls=true\n", await HelmChart.RenderAsync(_home, Everything), StringComparison.Ordinal);
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => HelmChart.RenderAsync(_home, "inheritAcls=true"));
        Assert.Contains("needs sessionSecret", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Quotas_and_a_trust_bundle_are_off_unless_their_values_are_set() =>
        Assert.DoesNotMatch("enforceQuota|client-trust", await HelmChart.RenderAsync(_home, Everything));

    [Theory]
    [InlineData("replicas=3")]
    [InlineData(Everything + ",enforceQuota=true,tls.client.trustBundle.existingConfigMap=g")]
    [InlineData(Everything)]
    [InlineData(Certificates + ",backup.existingSecret=f,tls.combinedPem=true")]
    public async Task The_default_values_of_the_previous_chart_version_render_the_same_manifests_as_the_current_ones(string values)
    {
        string copy = CopyChartTo("coordination");
        await File.WriteAllTextAsync(Path.Combine(copy, "values.yaml"), ReleasedValues, TestContext.Current.CancellationToken);

        Assert.Equal(await HelmChart.RenderAsync(_home, values), await HelmChart.RunAsync(_home, "template", "zk", copy, "--is-upgrade", "--set", values));
    }

    [Fact]
    public async Task The_chart_renders_as_a_subchart_with_global_values_and_a_condition()
    {
        CopyChartTo("shop/charts/coordination");
        await File.WriteAllTextAsync(
            _home.Combine("shop/Chart.yaml"),
            "{ apiVersion: v2, name: shop, version: 1.0.0, dependencies: [{ name: coordination, version: '*', condition: coordination.enabled }] }",
            TestContext.Current.CancellationToken);

        string manifests = await HelmChart.RunAsync(
            _home, "template", "shop", _home.Combine("shop"), "--is-upgrade", "--set", "global.region=north,coordination.enabled=true");

        Assert.Contains("coordination.bootstrapWhenAllEmpty=true", manifests, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("replicas=2", "replicas")]
    [InlineData("replicaCount=5", "replicaCount")]
    [InlineData("tls.client.enable=true", "enable")]
    [InlineData("persistence.storageClassName=fast", "storageClassName")]
    [InlineData("tls.client.trustBundle.existingSecret=f", "trustBundle has no effect")]
    [InlineData(Everything + ",tls.client.clientAuth=none,tls.client.trustBundle.existingSecret=f", "trustBundle has no effect")]
    [InlineData(Everything + ",tls.client.trustBundle.existingSecret=f,tls.client.trustBundle.existingConfigMap=g", "either")]
    [InlineData("runAsUser=0", "runAsUser")]
    [InlineData("tls.client.enabled=true", "needs tls.client.existingSecret")]
    [InlineData("tls.members.enabled=null,tls.members.existingSecret=a", "unless tls.members.enabled is true")]
    [InlineData("tls.admin.enabled=true", "needs tls.members.enabled")]
    [InlineData("superuser.subject=CN=admin,tls.client.enabled=true,tls.client.existingSecret=a", "superuser.subject needs")]
    [InlineData("tls.issuedFor=*.zk-coordination-headless.other.svc.cluster.local", "these pods are *.zk-coordination-headless.default.")]
    [InlineData(Certificates, "needs backup.existingSecret")]
    [InlineData(Certificates + ",backup.existingSecret=f,tls.client.clientAuth=none", "needs tls.client.clientAuth need or want")]
    [InlineData(Everything + @",config.admin\.forceHttps=true", "backup jobs cannot connect")]
    [InlineData(Everything + ",backup.existingSecret=f", "unless tls.admin.enabled is true")]
    [InlineData("backup.enabled=true", "needs superuser.existingSecret")]
    [InlineData("backup.enabled=true,superuser.existingSecret=a", "needs backup.existingClaim")]
    [InlineData(@"config.db\.autocreate=true", "Remove db.autocreate from config")]
    [InlineData(@"config.coordination\.membersInDataDir=false", "Remove coordination.membersInDataDir from config")]
    [InlineData(@"podLabels.app\.kubernetes\.io/name=other", "podLabels must not set app.kubernetes.io/name")]
    public async Task Rendering_fails_for_a_chart_value_that_is_unsafe_or_would_be_ignored(string values, string message)
    {
        InvalidOperationException rejection = await Assert.ThrowsAsync<InvalidOperationException>(() => HelmChart.RenderAsync(_home, values));

        Assert.Contains(message, rejection.Message.Split("Error:")[^1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("tls.client.enabled=true,tls.client.existingSecret=a", "sslQuorum=false")]
    [InlineData("bootstrap=false", "coordination.bootstrapWhenAllEmpty=false")]
    [InlineData(Everything, "\"team\": \"7\"")]
    [InlineData(Everything + ",tls.client.trustBundle.existingSecret=f", "secretName: f")]
    [InlineData(Everything + ",tls.client.trustBundle.existingSecret=f", "mountPath: /secrets/client-trust")]
    [InlineData(Everything + ",tls.client.trustBundle.existingConfigMap=g,tls.client.trustBundle.key=all.pem", "key: all.pem")]
    [InlineData(Everything, "kind: ServiceMonitor")]
    [InlineData(Everything, "app.kubernetes.io/name: coordination-backup")]
    [InlineData(Everything, "secretName: \"c\"")]
    [InlineData(Everything + ",tls.members.mode=accept", "sslQuorum=false\n    portUnification=true")]
    [InlineData(Everything + ",tls.members.mode=prefer", "sslQuorum=true\n    portUnification=true")]
    [InlineData(Everything + ",tls.client.allowPlaintext=true", "client.portUnification=true")]
    [InlineData(Everything + ",backup.schedules.hourly=5 * * * *", "name: zk-coordination-backup-hourly")]
    [InlineData("runAsUser=1000680000,runAsGroup=0", "runAsUser: 1000680000\n        runAsGroup: 0\n        fsGroup: 0")]
    [InlineData("runAsUser=auto,runAsGroup=auto", "runAsNonRoot: true\n        fsGroupChangePolicy")]
    public async Task A_chart_value_appears_in_the_rendered_manifests(string values, string expected) =>
        Assert.Contains(expected, await HelmChart.RenderAsync(_home, values), StringComparison.Ordinal);

    [Theory]
    [InlineData(Everything, 0)]
    [InlineData(Certificates + ",backup.existingSecret=f", 3)]
    [InlineData(Everything + @",backup.enabled=false,config.admin\.forceHttps=true", 3)]
    [InlineData(Everything + @",config.zookeeper\.admin\.forceHttps=no", 0)]
    public async Task The_probes_follow_the_scheme_of_the_admin_port(string values, int https) =>
        Assert.Equal(https, (await HelmChart.RenderAsync(_home, values)).AsSpan().Count("scheme: HTTPS"));

    [Theory]
    [InlineData("zk", "123", "cluster.local")]
    [InlineData("my-coordination", "no", "example.test")]
    [InlineData("a-release-whose-name-is-cut-off-right-at-the-hyphen", "shop", "cluster.local")]
    [InlineData("a-release-whose-name-is-cut-in-the-chart-name", "shop", "cluster.local")]
    public async Task The_values_of_init_fit_the_release_that_they_were_written_for_and_no_other(string release, string space, string domain)
    {
        await using var tool = new TestTool();
        await tool.SucceedAsync("init", "--helm-release", release, "--namespace", space, "--cluster-domain", domain);
        Task<string> RenderAsync(string name) =>
            HelmChart.RunAsync(_home, "template", name, HelmChart.Folder, "--namespace", space, "--values", tool.Directory.Combine("ensemble/values.yaml"));

        Assert.Contains($".{space}.svc.{domain}:2888", await RenderAsync(release), StringComparison.Ordinal);
        Assert.Contains("tls.issuedFor", (await Assert.ThrowsAsync<InvalidOperationException>(() => RenderAsync("other"))).Message, StringComparison.Ordinal);
    }

    public void Dispose() => _home.Dispose();

    private string CopyChartTo(string folder)
    {
        foreach (string file in Directory.EnumerateFiles(HelmChart.Folder, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Combine(_home.Combine(folder), Path.GetRelativePath(HelmChart.Folder, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }

        return _home.Combine(folder);
    }

    private async Task<string> PausesAsync(string values, string kubernetes)
    {
        string manifests = await HelmChart.RunAsync(_home, "template", "zk", HelmChart.Folder, HelmChart.Open, $"--set={values}", $"--kube-version={kubernetes}");
        MatchCollection pauses = Regex.Matches(manifests, @"(?:joinDelay|initialDelay|minReady)Seconds\W+[1-9]\d*", RegexOptions.None, Hang.Limit);
        return string.Join(", ", pauses.Select(static match => match.Value));
    }
}
