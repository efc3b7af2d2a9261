using Coordination.Server;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Cli.Tests.Settings;

public sealed class ProtectedValueTests(ProtectedValueTests.Fixture fixture)
    : ProtectedValueContract(fixture.Server.ConnectionString, clock: null, inherits: true), IClassFixture<ProtectedValueTests.Fixture>
{
    [Fact]
    public async Task Open_keys_in_a_protected_section_are_named_if_the_server_withholds_its_metrics()
    {
        await using EmbeddedServer silent = await EmbeddedServer.StartAsync(new()
        {
            TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow),
            Configure = static options => options.FourLetterWords = new HashSet<string>(StringComparer.Ordinal) { "srvr" },
        });
        await using var root = new ProtectedRoot(silent.ConnectionString, clock: null, WriterKind.Code);
        await root.Ann.CreateAsync("/config");
        await root.Writer.SetAsync("Secrets:Db:User", "sa");

        CommandResult result = await root.Tool.SucceedAsync("acl", "set", "/config/Secrets", "auth::cdrwa");

        Assert.Contains("can read 'Secrets:Db:User', unless", result.Error, StringComparison.Ordinal);
        Assert.Contains("'Secrets:Db:Password', unless", (await root.Writer.SetAsync("Secrets:Db:Password", "1")).Warning, StringComparison.Ordinal);
        Assert.Equal(new WriteOutcome(false, ""), await root.RunAsync("protect Secrets"));
        Assert.Empty((await root.Writer.SetAsync("Secrets:Db:Token", "2")).Warnings);
    }

    public sealed class Fixture : IAsyncLifetime
    {
        public EmbeddedServer Server { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Server = await EmbeddedServer.StartAsync(new()
        {
            TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow),
            Configure = static options => options.Security.InheritAcls = true,
        });

        public ValueTask DisposeAsync() => Server.DisposeAsync();
    }
}
