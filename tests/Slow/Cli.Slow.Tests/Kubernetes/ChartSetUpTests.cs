using System.Text;
using System.Text.Json.Nodes;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>Follows docs/server/kubernetes.md. The page names its namespace, so each of those tests has a control plane of its own.</summary>
[Collection(nameof(OnControlPlane))]
public sealed class ChartSetUpTests(ControlPlane shared)
{
    private const string Space = "coordination";

    private const string Claim = """
        apiVersion: v1
        kind: PersistentVolumeClaim
        metadata: {name: zk-backups}
        spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
        """;

    [Fact]
    public async Task Eight_commands_lead_to_a_lock_and_the_ensemble_is_administered_as_the_page_says()
    {
        await using var plane = new ControlPlane();
        await using Installation zk = await Installation.ExpectAsync(plane, Space);
        var page = new KubernetesPage(plane, zk);
        Assert.Equal(8, string.Concat(KubernetesPage.BlocksOf("Install")).TrimEnd().Replace("\\\n", "", StringComparison.Ordinal).Split('\n').Length);

        string output = await page.FollowAsync("Install");
        await TookLockAsync(zk);
        string settings = await File.ReadAllTextAsync(zk.Administrator.PathOf("ensemble/apps/orders/appsettings.Production.json"), Cancellation);
        Assert.Contains($"{zk.HostOf($"{Installation.Name}-3")}:{zk.Ports["client"]}/apps/orders", settings, StringComparison.Ordinal);
        Assert.Contains("/apps/orders", await page.FollowAsync("Administer the ensemble"), StringComparison.Ordinal);
        await OnlyTheAdministratorReachesTheAdminServerAsync(zk);

        await zk.KubectlAsync(["apply", "--filename=-"], Claim);
        output += await page.FollowAsync("Take backups");
        await BackedUpAsync(zk, "first-backup");
        await zk.ServesAsync(3);

        await using ApplicationPod orders = await ApplicationPod.StartAsync(zk, Installation.OrdersSecret);
        string first = await PresentedAsync(zk);
        output += await page.FollowAsync("Renew a certificate");
        await Eventually.HoldsAsync(async () => await PresentedAsync(zk) != first, () => "the member presents its renewed certificate");

        // "authority issue" writes a lost folder again, and must name the pods in it instead of the forwarded ports.
        Directory.Delete(zk.Administrator.PathOf("ensemble/apps/orders"), recursive: true);
        File.Copy(zk.Administrator.PathOf("ensemble/admin.pem"), zk.Administrator.PathOf("old.pem"));
        output += await page.FollowAsync("Replace the authorities");
        (await zk.Administrator.RunAsync("ls", "/", "--tls-cert", "old.pem", "--connect-timeout", "2s")).Expect(ExitCodes.CannotConnect);
        await zk.KubectlAsync(["create", "job", "second-backup", $"--from=cronjob/{Installation.Name}-backup-daily"]);
        await BackedUpAsync(zk, "second-backup");
        await page.RunAsync(KubernetesPage.BlocksOf("Install")[^1]
            .Replace("| kubectl", "| sed 's/{ name: orders }/{ name: later }/' | kubectl", StringComparison.Ordinal));
        await TookLockAsync(zk, "later");
        await zk.ServesAsync(3);
        await orders.AssertUndisturbedAsync();

        string secret = (await File.ReadAllTextAsync(zk.Administrator.PathOf("ensemble/member-all/secret"), Cancellation)).Trim();
        JsonNode stored = (await plane.SendAsync(HttpMethod.Get, $"/api/v1/namespaces/{Space}/secrets/{Installation.Name}-members"))!;
        output += await zk.HelmAsync("get", "all", "zk") + stored["metadata"];
        foreach (string text in (string[])["PRIVATE KEY", secret, Convert.ToBase64String(Encoding.ASCII.GetBytes(secret))[..40]])
            Assert.DoesNotContain(text, output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_example_for_cert_manager_leads_to_a_lock_and_a_backup()
    {
        await using var plane = new ControlPlane();
        await using Installation zk = await Installation.ExpectAsync(plane, Space);
        var page = new KubernetesPage(plane, zk);
        var certManager = new CertManager(plane, Space);
        await certManager.InstallAsync();

        Task following = page.FollowAsync("Use cert-manager");
        await Eventually.HoldsAsync(
            async () =>
            {
                await certManager.ReconcileAsync();
                return following.IsCompleted;
            },
            () => "the commands end");
        await following;

        await TookLockAsync(zk);
        await page.RunAsync("coordination app list; coordination doctor --strict");
        await zk.KubectlAsync(["apply", "--filename=-"], Claim);
        await page.FollowAsync("Take backups");
        await BackedUpAsync(zk, "first-backup");
    }

    [Fact]
    public async Task The_folder_of_another_init_cannot_replace_the_Secrets_of_a_running_ensemble()
    {
        await using Installation zk = await Installation.CreateAsync(shared);
        await zk.InstallSecuredAsync();
        await zk.Administrator.InitAsync("second");

        ProcessResult result = await shared.RunAsync("kubectl", ["apply", "--server-side", "-k", zk.Administrator.PathOf("second")]);

        Assert.Contains("immutable", result.Error, StringComparison.Ordinal);
        Assert.Equal((1, ""), (result.ExitCode, result.Output));
        await zk.ServesAsync(3);
    }

    private static async Task TookLockAsync(Installation zk, string job = "orders")
    {
        Pod pod = await zk.EndOfAsync(job);
        Assert.True(pod.Phase == "Succeeded" && pod.Log.Contains("/locks/migrations", StringComparison.Ordinal), pod.Log);
    }

    private static async Task BackedUpAsync(Installation zk, string job)
    {
        Pod pod = await zk.EndOfAsync(job);
        Assert.True(pod.Phase == "Succeeded" && pod.Log.Contains("Saved and verified", StringComparison.Ordinal), pod.Log);
        Assert.Contains("--admin=https://", pod.Spec.ToJsonString(), StringComparison.Ordinal);
    }

    private static async Task OnlyTheAdministratorReachesTheAdminServerAsync(Installation zk)
    {
        Administrator admin = zk.Administrator;
        string[] anonymous =
        [
            "backup", "file", "--admin", $"https://{admin.Forwards[(1, "admin")].ConnectionString}", "--tls-ca", "ensemble/ca.pem",
            "--tls-server-name", zk.HostOf("any"), "--server", admin.Forwards[(1, "client")].ConnectionString,
        ];
        (await admin.Tool.RunAsync(anonymous)).Expect(ExitCodes.AccessDenied, "without a client certificate");
        (await admin.Tool.RunAsync([.. anonymous, "--tls-cert", "ensemble/apps/orders/orders.pem"])).Expect(ExitCodes.CannotConnect);
        await admin.Tool.SucceedAsync([.. anonymous, "--tls-cert", "ensemble/admin.pem"]);
    }

    /// <summary>Returns the certificate that member 1 presents to clients.</summary>
    private static async Task<string> PresentedAsync(Installation zk)
    {
        ConnectionContext settings = new()
        {
            TlsCa = zk.Administrator.PathOf("ensemble/ca.pem"),
            TlsCert = zk.Administrator.PathOf("ensemble/admin.pem"),
            TlsServerName = zk.HostOf("any"),
        };
        using HttpClient http = AdminHttp.CreateClient(ClientSettings.ToOptions(settings));
        string reply = await http.GetStringAsync($"https://{zk.Administrator.Forwards[(1, "admin")].ConnectionString}/commands/trust", Cancellation);
        return JsonNode.Parse(reply).Each("ports").Single(static port => port.Text("name") == "client").Text("certificate")!;
    }
}
