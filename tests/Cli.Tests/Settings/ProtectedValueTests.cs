using Coordination.Server;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Cli.Tests.Settings;

public sealed class ProtectedValueTests(ProtectedValueTests.Fixture fixture)
    : ProtectedValueContract(fixture.Server.ConnectionString, clock: null, inherits: true), IClassFixture<ProtectedValueTests.Fixture>
{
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
