using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>
/// Calls Curator's classes as Spring Cloud Zookeeper does, to build a URI for a service instance that has no URI template.
/// </summary>
public sealed class SpringCloudTests
{
    [Fact]
    public async Task Spring_Cloud_can_build_a_URI_for_a_service_instance_registered_without_a_URI_template()
    {
        Peers.Require(Peer.Curator);
        await using PeerServer server = await PeerServer.StartAsync(apache: false);
        ServiceInstance instance = new() { Name = "stock", Id = "plain", Address = "10.0.0.1", Port = 80 };
        Dictionary<string, Uri> endpoints = new() { ["grpc"] = new("http://10.0.0.1:5001") };
        await using IServiceRegistration plain = server.Client.RegisterService(instance with { Endpoints = endpoints });
        await using IServiceRegistration secure = server.Client.RegisterService(instance with { Id = "secure", SslPort = 443 });
        await using IServiceRegistration v6 = server.Client.RegisterService(instance with { Id = "v6", Address = "fe80::1%eth0" });
        foreach (IServiceRegistration registration in (IServiceRegistration[])[plain, secure, v6])
            await registration.Status.FirstAsync(static s => s.State == RegistrationState.Registered).Timeout(Hang.Limit).ToTask();

        ProcessResult java = await ProcessRunner.RunAsync(
            Peers.Java,
            [
                "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                .. JavaProgram.Arguments("SpringReader", Peers.CuratorClassPath), server.ConnectionString, "stock",
            ],
            new() { Timeout = Hang.Limit });

        Assert.True(java.ExitCode == 0, java.Everything);
        Assert.Equal(
            ["> plain http 10.0.0.1 80", "> secure https 10.0.0.1 443", "> v6 http [fe80::1] 80"],
            java.Output.Split('\n', StringSplitOptions.TrimEntries).Where(static line => line.StartsWith('>')).Order(StringComparer.Ordinal));
    }
}
