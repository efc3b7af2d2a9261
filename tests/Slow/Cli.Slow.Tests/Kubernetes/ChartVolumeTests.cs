using System.Text.Json;
using System.Text.Json.Nodes;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>Follows the procedures for volumes in docs/server/kubernetes-operations.md, with each member's volume on its own node.</summary>
[Collection(nameof(OnControlPlane))]
public sealed class ChartVolumeTests(ControlPlane plane)
{
    private const string Name = Installation.Name;
    private const string Backups = "backup.enabled=true,backup.existingClaim=zk-backups";
    private const string ShortFirstRead = "export CUT_OUTPUT='tail -c +1 *'\n";

    private static string Enlarge => OperatorShell.CommandsOf("Enlarge the volumes");

    [Fact]
    public async Task A_secured_ensemble_is_restored_one_claim_at_a_time_and_its_application_takes_locks_again()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        using var shell = new OperatorShell(plane, zk);
        await zk.InstallSecuredAsync(Backups);
        await using ApplicationPod application = await ApplicationPod.StartAsync(zk, Installation.OrdersSecret);
        await zk.KubectlAsync(["label", "namespace", zk.Namespace, "pod-security.kubernetes.io/enforce=restricted"]);
        Assert.Equal("0", await application.GetAsync("/pay/2"));
        await BackUpAsync(zk);
        Assert.Equal("1", await application.GetAsync("/pay/2"));
        string session = await application.GetAsync("/session");

        await shell.RunAsync(Download(zk));
        await shell.RunAsync($"""
            bash deploy/helm/coordination/restore.sh {zk.Namespace} zk download zk-backups {Name}-daily.snapshot.gz "$PWD/a copy.gz"
            cmp backup.snapshot.gz 'a copy.gz'
            """);
        await MistakesStopNoMemberAsync(zk, shell);
        await shell.RunAsync(Restore(zk));

        Assert.Equal(3, zk.Kubelet.Ready.Length);
        await application.ServesAsync();
        Assert.Equal("1", await application.GetAsync("/pay/2"));
        Assert.NotEqual(session, await application.GetAsync("/session"));
        await Eventually.HoldsAsync(
            async () => (await zk.Administrator.SucceedAsync("locks", "--app", "orders")).Output.Contains("ledger", StringComparison.Ordinal),
            () => "the application holds its lock again");

        // The restore's scaling must leave Helm able to change the number of replicas.
        await zk.UpgradeAsync("replicas=5");
    }

    [Fact]
    public async Task A_restore_after_the_loss_of_two_volumes_starts_no_member_until_every_claim_has_the_backup()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        using var shell = new OperatorShell(plane, zk);
        await zk.InstallAsync(3, null, await zk.CreateSuperuserAsync(), Backups);
        int saved = zk.Workload.Writes;
        await BackUpAsync(zk);
        await zk.WritesAsync();
        await zk.SetNodesDownAsync(3);
        await zk.LoseVolumeAsync(1);
        await zk.LoseVolumeAsync(2);
        await zk.SetNodesDownAsync();
        await zk.RefusesToServeAsync(1, 2, 3);
        await shell.RunAsync(ShortFirstRead + Download(zk));

        ProcessResult cutShort = await shell.TryRunAsync($"export CUT_INPUT='*cat >/work/restored*'\n{Restore(zk)}");
        Assert.Contains("Run it again before you start any member", cutShort.Error, StringComparison.Ordinal);
        Assert.Contains("truncated", cutShort.Error, StringComparison.Ordinal);
        Assert.NotEqual(0, cutShort.ExitCode);
        Assert.Equal("0", await shell.RunAsync($"kubectl get statefulset {Name} -o jsonpath={{.spec.replicas}}"));
        await PodWithTwoClaimsIsUnschedulableAsync(zk);

        Task readDuringOutage = zk.Workload.CheckServerAsync(zk.ServiceAddress);
        zk.Workload.KeepOnly(saved);
        await shell.RunAsync(ShortFirstRead + Restore(zk));
        await zk.ServesAsync(3);
        await readDuringOutage;
    }

    [Fact]
    public async Task The_volumes_grow_without_a_restart_and_later_upgrades_work()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        using var shell = new OperatorShell(plane, zk);
        await zk.InstallSecuredAsync();
        await using ApplicationPod application = await ApplicationPod.StartAsync(zk, Installation.OrdersSecret);
        await zk.UpgradeAsync("bootstrap=false");
        await zk.ServesAsync(3);
        Pod[] members = zk.Kubelet.Ready;
        ProcessResult alone = await zk.TryHelmAsync("upgrade", "zk", Installation.Chart, "--reuse-values", "--set=persistence.size=20Gi");
        Assert.Contains("Forbidden", alone.Error, StringComparison.Ordinal);

        ProcessResult smaller = await shell.TryRunAsync(Enlarge.Replace("size=20Gi", "size=5Gi", StringComparison.Ordinal));
        Assert.NotEqual(0, smaller.ExitCode);
        await zk.KubectlAsync(["get", $"statefulset/{Name}"]);

        await shell.RunAsync(Enlarge);
        await zk.KubectlAsync(["wait", "pvc", "--all", "--for=jsonpath={.status.capacity.storage}=20Gi", "--timeout=3m"]);
        await zk.ServesAsync(3);
        Assert.Equal(members, zk.Kubelet.Ready);

        await zk.UpgradeAsync("config.maxClientCnxns=100");
        await zk.ServesAsync(3);
        Assert.Empty(members.Intersect(zk.Kubelet.Ready));
        await application.AssertUndisturbedAsync();
    }

    private static string Download(Installation zk) => CommandsOf(zk, "Download the backup");

    private static string Restore(Installation zk) => CommandsOf(zk, "Restore the ensemble");

    private static string CommandsOf(Installation zk, string heading) =>
        OperatorShell.CommandsOf(heading).Replace(" coordination zk ", $" {zk.Namespace} zk ", StringComparison.Ordinal);

    private static async Task MistakesStopNoMemberAsync(Installation zk, OperatorShell shell)
    {
        Pod[] members = zk.Kubelet.Ready;
        await shell.RunAsync("echo text | gzip >'not a backup.gz'");
        (string Arguments, string Message)[] mistakes =
        [
            ("zk restore", "Usage"),
            ("other restore backup.snapshot.gz", "no ensemble of the release other"),
            ("zk restore missing.gz", "no file missing.gz"),
            ("zk restore 'not a backup.gz'", "has not changed the ensemble"),
            ("zk download zk-backups missing.gz backup.snapshot.gz", "already exists"),
            ("zk download zk-backups missing.gz new.gz", "No such file"),
        ];
        foreach ((string arguments, string message) in mistakes)
        {
            ProcessResult result = await shell.TryRunAsync($"bash deploy/helm/coordination/restore.sh {zk.Namespace} {arguments}");
            Assert.Contains(message, result.Error, StringComparison.Ordinal);
            Assert.NotEqual(0, result.ExitCode);
        }

        Assert.False(File.Exists(shell.PathOf("new.gz")));
        Assert.Equal(members, zk.Kubelet.Ready);
    }

    private static async Task BackUpAsync(Installation zk)
    {
        const string Claim = """
            apiVersion: v1
            kind: PersistentVolumeClaim
            metadata: {name: zk-backups}
            spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
            """;
        await zk.KubectlAsync(["apply", "--filename=-"], Claim);
        await zk.KubectlAsync(["create", "job", "backup", $"--from=cronjob/{Name}-backup-daily"]);
        Assert.Equal("Succeeded", (await zk.EndOfAsync("backup")).Phase);
    }

    private async Task PodWithTwoClaimsIsUnschedulableAsync(Installation zk)
    {
        var volumes = Enumerable.Range(1, 2).Select(static id => new { name = $"data-{id}", persistentVolumeClaim = new { claimName = $"data-{Name}-{id}" } });
        await zk.KubectlAsync(["run", "both", "--image=coordination", $"--overrides={JsonSerializer.Serialize(new { spec = new { volumes } })}"]);
        await zk.KubectlAsync(["wait", "pod/both", "--for=jsonpath={.status.conditions[0].reason}=Unschedulable", "--timeout=3m"]);
        JsonNode? pod = await plane.SendAsync(HttpMethod.Delete, $"/api/v1/namespaces/{zk.Namespace}/pods/both");
        Assert.Contains("affinity", pod.Each("status.conditions").First().Text("message"), StringComparison.Ordinal);
    }
}
