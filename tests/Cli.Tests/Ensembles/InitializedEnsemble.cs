using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Ensembles;

/// <summary>The folder <c>ensemble</c> from <c>init</c>, an embedded ensemble of only its first member, and a tool that connects as its administrator.</summary>
internal sealed class InitializedEnsemble(TestTool tool, EmbeddedEnsemble ensemble, int tlsPort) : IAsyncDisposable
{
    public TestTool Tool => tool;

    public int TlsPort => tlsPort;

    public string PlainConnectionString => ensemble.ConnectionString;

    public static async Task<InitializedEnsemble> StartAsync(params string[] initOptions)
    {
        var tool = new TestTool();
        int[] ports = LoopbackPort.Free(initOptions.Contains("--members") ? 1 : 3);
        await tool.SucceedAsync(["init", "--client-port", string.Join(',', ports), .. initOptions]);
        EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(1, new()
        {
            Configure = (_, options) =>
            {
                options.Tls.Port = ports[0];
                options.Tls.KeyStore.Location = tool.Directory.Combine("ensemble/member-1/member.pem");
                options.Tls.TrustStore.Location = tool.Directory.Combine("ensemble/member-1/clients-ca.pem");
                options.Security.SuperSubject = "CN=admin";
                options.ReconfigEnabled = true;
            },
        });
        ContextFile.Write(
            tool.Directory.Combine("ensemble/context.json"),
            new() { Server = $"127.0.0.1:{ports[0]}", Admin = "https://127.0.0.1:8443", TlsCa = "ca.pem", TlsCert = "admin.pem" });
        tool.Variables["COORDINATION_CONTEXT"] = "ensemble/context.json";
        return new(tool, ensemble, ports[0]);
    }

    public async ValueTask DisposeAsync()
    {
        await ensemble.DisposeAsync();
        await tool.DisposeAsync();
    }
}
