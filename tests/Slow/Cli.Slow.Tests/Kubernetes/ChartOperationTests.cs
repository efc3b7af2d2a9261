using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>Tests the image's command-line tool and the chart's optional features on a real control plane.</summary>
[Collection(nameof(OnControlPlane))]
public sealed class ChartOperationTests(ControlPlane plane)
{
    private const string Name = Installation.Name;

    [Fact]
    public async Task The_image_health_check_passes_only_while_there_is_a_quorum()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.InstallAsync(3);
        Task<Pod> CheckAsync() => zk.RunAsync(
            ContainerRuntime.CommandOf("HEALTHCHECK"), $"--env=COORDINATION_SERVER={zk.Member(1).Address}:{zk.Ports["client"]}");

        Assert.Equal("Succeeded", (await CheckAsync()).Phase);
        await zk.SetNodesDownAsync(2, 3);
        await zk.RefusesToServeAsync(1);
        Assert.Contains($"exited with {ExitCodes.CheckFailed}.", (await CheckAsync()).Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_CLI_in_the_container_image_restores_the_ensemble_from_a_file_written_by_the_backup_job()
    {
        const string Claim = """
            apiVersion: v1
            kind: PersistentVolumeClaim
            metadata: {name: backups}
            spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
            """;
        await using Installation zk = await Installation.CreateAsync(plane);
        await zk.KubectlAsync(["apply", "--filename=-"], Claim);
        await zk.InstallAsync(3, null, await zk.CreateSuperuserAsync(), "backup.enabled=true", "backup.existingClaim=backups");
        int saved = zk.Workload.Writes;
        await zk.KubectlAsync(["create", "job", "backup", $"--from=cronjob/{Name}-backup-daily"]);
        Assert.Equal("Succeeded", (await zk.EndOfAsync("backup")).Phase);
        await zk.WritesAsync();

        await zk.KubectlAsync(["scale", $"statefulset/{Name}", "--replicas=0"]);
        await zk.UntilAsync(() => zk.Kubelet.Pods.All(static pod => pod.HasEnded), "the members stop");
        string[] claims = [.. Enumerable.Range(1, 3).Select(static id => $"data-{Name}-{id}")];
        Pod restore = await zk.RunAsync(
            [
                "coordination", "restore", $"/backups/{Name}-daily.snapshot.gz", "--overwrite", "--hold=10s",
                $"--server={Name}:{zk.Ports["client"]}", .. claims.Select(static claim => $"--data-dir=/{claim}"),
            ],
            "--override-type=json", $"--overrides={Mounting(["backups", .. claims])}");
        Assert.Equal("Succeeded", restore.Phase);

        Task readDuringOutage = zk.Workload.CheckServerAsync(zk.ServiceAddress);
        zk.Workload.KeepOnly(saved);
        await zk.KubectlAsync(["scale", $"statefulset/{Name}", "--replicas=3"]);
        await zk.ServesAsync(3);
        await readDuringOutage;
    }

    [Fact]
    public async Task Three_Helm_upgrades_enable_TLS_between_members_while_a_client_keeps_its_lock()
    {
        await using Installation zk = await Installation.CreateAsync(plane);
        using var authority = new TestAuthority();
        using X509Certificate2 certificate = authority.Issue("CN=member", request =>
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName(zk.HostOf("*"));
            request.CertificateExtensions.Add(names.Build());
        });
        using ECDsa key = certificate.GetECDsaPrivateKey()!;
        await zk.KubectlAsync(
        [
            "create", "secret", "generic", "members", $"--from-literal=tls.crt={certificate.ExportCertificatePem()}",
            $"--from-literal=tls.key={key.ExportPkcs8PrivateKeyPem()}", $"--from-literal=ca.crt={authority.Root.ExportCertificatePem()}",
        ]);
        await zk.InstallAsync(3);

        foreach (string mode in (string[])["accept", "prefer", "require"])
        {
            await zk.UpgradeAsync($"tls.members.enabled=true,tls.members.existingSecret=members,tls.members.mode={mode}");
            await zk.ServesAsync(3);
        }

        Assert.True(zk.Kubelet.Pods.Count() >= 12, "Not every step replaced the pods.");
        Assert.Equal(1, zk.Workload.Holds);
    }

    /// <summary>Returns a JSON patch that mounts each PersistentVolumeClaim in a directory named after the claim.</summary>
    private static string Mounting(string[] claims)
    {
        object Add(string path, Func<string, object> entry) => new { op = "add", path, value = claims.Select(entry) };
        return JsonSerializer.Serialize<object[]>(
        [
            Add("/spec/volumes", static name => new { name, persistentVolumeClaim = new { claimName = name } }),
            Add("/spec/containers/0/volumeMounts", static name => new { name, mountPath = $"/{name}" }),
        ]);
    }
}
