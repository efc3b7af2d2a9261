using System.Collections;
using System.Net;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Sessions;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Server.Tests.Runtime.Persistence;

/// <summary>Tests the ensemble secret, from which session passwords are derived, across restarts.</summary>
public sealed class EnsembleSecretTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Embedded_servers_secret_is_readable_only_by_its_owner_and_survives_a_restart()
    {
        await using EmbeddedServer server = await StartAsync(null);
        string file = _directory.Combine("ensemble.secret");
        Assert.Equal(65, new FileInfo(file).Length);
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));

        using RawClient client = await ConnectAsync(server);
        await server.KillAsync();
        await server.RestartAsync(TestContext.Current.CancellationToken);
        Assert.Equal(client.Session.SessionId, await AttachAsync(server, client.Session.SessionId, client.Session.Password!));
    }

    [Fact]
    public async Task Server_without_a_configuration_file_also_uses_a_persistent_secret()
    {
        ConnectResponse session;
        await using (TestServer server = await StartWithoutFileAsync())
        {
            using RawClient client = await server.ConnectAsync();
            session = client.Session;
            Assert.Equal(0, await AttachAsync(server.Endpoint, session.SessionId, SessionPassword.For(session.SessionId)));
        }

        await using TestServer again = await StartWithoutFileAsync();
        Assert.Equal(session.SessionId, await AttachAsync(again.Endpoint, session.SessionId, session.Password!));
    }

    [Fact]
    public async Task Adding_an_ensemble_secret_changes_the_passwords_of_new_sessions_only()
    {
        string? secret = null;
        await using EmbeddedServer server = await StartAsync(options => options.Security.EnsembleSecretFile = secret);
        using RawClient before = await ConnectAsync(server);
        Assert.Equal(SessionPassword.For(before.Session.SessionId), before.Session.Password);

        secret = WriteSecret("one");
        await RestartAsync(server);
        using RawClient after = await ConnectAsync(server);
        Assert.Equal(before.Session.SessionId, await AttachAsync(server, before.Session.SessionId, before.Session.Password!));
        Assert.Equal(0, await AttachAsync(server, after.Session.SessionId, SessionPassword.For(after.Session.SessionId)));

        // Even after the secret changes, a session created with a secret never accepts the guessable Apache password.
        secret = WriteSecret("two");
        await RestartAsync(server);
        Assert.Equal(before.Session.SessionId, await AttachAsync(server, before.Session.SessionId, before.Session.Password!));
        Assert.Equal(0, await AttachAsync(server, after.Session.SessionId, SessionPassword.For(after.Session.SessionId)));
        Assert.Equal(0, await AttachAsync(server, after.Session.SessionId, after.Session.Password!));
    }

    [Fact]
    public async Task Guessable_passwords_stay_rejected_after_a_damaged_session_passwords_file_is_fixed_as_the_error_advises()
    {
        await using EmbeddedServer server = await StartAsync(null);
        using RawClient client = await ConnectAsync(server);
        long id = client.Session.SessionId;
        await server.StopAsync(TestContext.Current.CancellationToken);

        File.WriteAllText(_directory.Combine("session-passwords"), "damaged");
        ServerConfigurationException rejection = await Assert.ThrowsAsync<ServerConfigurationException>(async () => await StartAsync(null));
        File.WriteAllText(_directory.Combine("session-passwords"), "0\n");
        await server.RestartAsync(TestContext.Current.CancellationToken);

        Assert.Equal(0, await AttachAsync(server, id, SessionPassword.For(id)));
        Assert.Equal(id, await AttachAsync(server, id, client.Session.Password!));
        Assert.Contains("Write 0", rejection.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Deleting_the_session_passwords_file_causes_one_warning_if_a_live_session_becomes_guessable(bool isLive)
    {
        using FakeLoggerProvider logs = new();
        using LoggerFactory factory = new([logs]);
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(
            new EmbeddedServerOptions { DataDirectory = _directory.Path, LoggerFactory = factory }, TestContext.Current.CancellationToken);
        using RawClient client = await ConnectAsync(server);
        if (!isLive)
            await client.CallAsync(OpCode.CloseSession, default(EmptyRecord));

        File.Delete(_directory.Combine("session-passwords"));
        await RestartAsync(server);
        await RestartAsync(server);

        Assert.Equal(
            isLive ? 1 : 0, logs.Collector.GetSnapshot().Count(static record => record is { Id.Id: 763, Level: LogLevel.Warning }));
    }

    [Theory]
    [InlineData("short", UnixFileMode.None)]
    [InlineData("a secret that is long enough", UnixFileMode.GroupRead | UnixFileMode.OtherRead)]
    public async Task Short_or_world_readable_secret_prevents_the_start(string text, UnixFileMode sharing)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows() && sharing != UnixFileMode.None, "Windows has no file modes.");
        string file = _directory.Combine("bad.secret");
        File.WriteAllText(file, text);
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite | sharing);
        ServerConfigurationException rejection = await Assert.ThrowsAsync<ServerConfigurationException>(
            async () => await StartAsync(options => options.Security.EnsembleSecretFile = file));
        Assert.Contains(file, rejection.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(text, rejection.Message, StringComparison.Ordinal);
    }

    private ValueTask<EmbeddedServer> StartAsync(Action<CoordinationServerOptions>? configure) => EmbeddedServer.StartAsync(
        new EmbeddedServerOptions { DataDirectory = _directory.Path, Configure = configure }, TestContext.Current.CancellationToken);

    private Task<TestServer> StartWithoutFileAsync()
    {
        string[] definitions = [$"-DdataDir={_directory.Path}", "-DclientPort=0", "-DpreAllocSize=64"];
        return TestServer.StartAsync(ServerConfiguration.Read(null, definitions, new Hashtable()).Options);
    }

    private static async Task RestartAsync(EmbeddedServer server)
    {
        await server.StopAsync(TestContext.Current.CancellationToken);
        await server.RestartAsync(TestContext.Current.CancellationToken);
    }

    private static Task<RawClient> ConnectAsync(EmbeddedServer server) =>
        RawClient.ConnectAsync(IPEndPoint.Parse(server.ConnectionString), timeoutMilliseconds: 60_000);

    private static Task<long> AttachAsync(EmbeddedServer server, long id, byte[] password) =>
        AttachAsync(IPEndPoint.Parse(server.ConnectionString), id, password);

    private static async Task<long> AttachAsync(IPEndPoint server, long id, byte[] password)
    {
        using RawClient client = await RawClient.ConnectAsync(server, 60_000, id, password);
        return client.Session.SessionId;
    }

    private string WriteSecret(string name)
    {
        string file = _directory.Combine(name + ".secret");
        File.WriteAllText(file, $"a secret that is long enough: {name}\n");
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        return file;
    }
}
