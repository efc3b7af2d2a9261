using System.Buffers.Binary;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Client.Tests;

public sealed class RecoveryTests(EmbeddedServerFixture server) : IClassFixture<EmbeddedServerFixture>, IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FakeLogger _log = new();
    private readonly string _node = $"/{Guid.NewGuid():N}";

    private string[] Files => Directory.GetFiles(_directory.Path);

    private int[] Warnings =>
        [.. _log.Collector.GetSnapshot().Where(static record => record.Level >= LogLevel.Warning).Select(static record => record.Id.Id)];

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Clients_that_start_together_end_each_abandoned_session_once()
    {
        string[] nodes = [.. Enumerable.Range(0, 20).Select(number => _node + number)];
        await Task.WhenAll(nodes.Select(node => CrashAsync(node)));

        CoordinationClient[] clients = await Task.WhenAll(StartAsync(), StartAsync(), StartAsync());

        foreach (string node in nodes)
            Assert.Null(await clients[0].ExistsAsync(node, Cancellation));
        Assert.Equal(clients.Length, Files.Length);
        foreach (CoordinationClient client in clients)
            await client.DisposeAsync();
        await Eventually.HoldsAsync(() => Files.Length == 0, () => "A file remains.");
        Assert.Equal(nodes.Length, _log.Collector.GetSnapshot().Count(static record => record.Id.Id == 80));
        Assert.Empty(Warnings);
    }

    [Fact]
    public async Task A_running_client_keeps_its_session_in_a_private_file()
    {
        await using CoordinationClient running = await StartAsync();
        await OwnAsync(running, _node);

        Assert.True(await SurvivesRestartAsync());
        Assert.Empty(Warnings);
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Files[0]));
    }

    [Theory]
    [InlineData("copy")]
    [InlineData("truncated")]
    [InlineData("empty")]
    [InlineData("boot")]
    public async Task A_file_that_proves_nothing_is_ignored_and_deleted_after_a_day(string kind)
    {
        await CrashAsync(_node, bootId: kind == "boot" ? "another" : null);
        string file = Assert.Single(Files);
        if (kind == "copy")
        {
            File.Copy(file, file + ".copy");
            File.Move(file + ".copy", file, overwrite: true);
        }
        else if (kind != "boot")
        {
            await using FileStream stream = File.OpenWrite(file);
            stream.SetLength(kind == "empty" ? 0 : 40);
        }

        Assert.True(await SurvivesRestartAsync());
        File.SetLastWriteTimeUtc(file, DateTime.UtcNow.AddDays(-2));
        Assert.True(await SurvivesRestartAsync());
        Assert.False(File.Exists(file));
        Assert.Empty(Warnings);
    }

    [Fact]
    public async Task A_file_is_left_for_the_clients_of_its_own_ensemble()
    {
        await using var proxy = FaultProxy.Start(server.ConnectionString);
        await CrashAsync(_node);

        Assert.True(await SurvivesRestartAsync(proxy.ConnectionString));
        Assert.False(await SurvivesRestartAsync());
        Assert.Equal(TicketDirectory.EnsembleOf("a:2181,b:2181/app"), TicketDirectory.EnsembleOf("B, a/app/"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_session_has_no_file_once_the_application_has_its_ticket(bool detaches)
    {
        await using CoordinationClient client = await StartAsync();
        await OwnAsync(client, _node);
        Assert.Single(Files);

        SessionTicket? ticket = detaches ? await client.DetachAsync() : client.ExportSession();
        Assert.Empty(Files);

        await client.DetachAsync();
        await using CoordinationClient resumed = await StartAsync(resume: ticket);
        Assert.Empty(Files);
        Assert.True(await SurvivesRestartAsync());
    }

    [Fact]
    public async Task A_new_session_replaces_the_file_of_an_expired_one()
    {
        await using EmbeddedServer own = await EmbeddedServer.StartAsync(new() { TimeProvider = new ObservedTimeProvider() }, Cancellation);
        await using CoordinationClient client = await StartAsync(own.ConnectionString);
        string first = Assert.Single(Files);

        await own.ExpireSessionAsync(client.Session.Id, Cancellation);

        await Eventually.HoldsAsync(() => Files is [var only] && only != first, () => string.Join(' ', Files));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, true)]
    public async Task A_lost_close_request_is_repeated_and_never_reported_as_success(int losses, bool survives)
    {
        await using var proxy = FaultProxy.Start(server.ConnectionString);
        await CrashAsync(_node, proxy.ConnectionString);
        proxy.Filter = frame => frame is { Direction: FrameDirection.ToServer, Body.Length: 8 }
            && BinaryPrimitives.ReadInt32BigEndian(frame.Body.Span[4..]) == (int)OpCode.CloseSession
            && Interlocked.Decrement(ref losses) >= 0 ? FrameVerdict.Cut : FrameVerdict.Forward;

        Assert.Equal(survives, await SurvivesRestartAsync(proxy.ConnectionString));
        Assert.Equal(survives, Warnings.Contains(82));
        Assert.Equal(!survives, _log.Collector.GetSnapshot().Any(static record => record.Id.Id == 80));
    }

    [Fact]
    public async Task Recovery_uses_the_server_that_has_just_answered()
    {
        await using var first = FaultProxy.Start(server.ConnectionString);
        await using var second = FaultProxy.Start(server.ConnectionString);
        string servers = $"{first.ConnectionString},{second.ConnectionString}";
        await Task.WhenAll(Enumerable.Range(0, 10).Select(number => CrashAsync(_node + number, servers)));
        await using CoordinationClient client = TestClient.From(
            new() { ConnectionString = servers, RecoveryDirectory = _directory.Path }, pauses: new ObservedTimeProvider());

        await client.ConnectAsync(Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);

        Assert.Null(await client.ExistsAsync(_node + 0, Cancellation));
        Assert.Equal(0, Math.Min(first.AcceptedConnections, second.AcceptedConnections));
    }

    [Fact]
    public async Task A_host_that_makes_no_call_recovers_when_an_outage_ends()
    {
        await using var proxy = FaultProxy.Start(server.ConnectionString);
        await CrashAsync(_node, proxy.ConnectionString);
        proxy.RefusesConnections = true;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration["ConnectionStrings:Coordination"] = proxy.ConnectionString;
        builder.Configuration["Coordination:RecoveryDirectory"] = _directory.Path;
        builder.AddCoordination().UseTestClock();
        using IHost host = builder.Build();

        await host.StartAsync(Cancellation);
        await using CoordinationClient client = host.Services.GetRequiredService<CoordinationClient>();
        await client.WaitForProblemAsync(proxy.ConnectionString);
        proxy.RefusesConnections = false;

        await using CoordinationClient observer = server.Connect();
        await Eventually.HoldsAsync(async () => await observer.ExistsAsync(_node, Cancellation) is null, () => "The session is alive.");
    }

    [Theory]
    [InlineData("file")]
    [InlineData("nul\0name")]
    public async Task An_unusable_directory_only_logs_one_warning(string name)
    {
        await File.WriteAllTextAsync(_directory.Combine("file"), "", Cancellation);

        await using (CoordinationClient client = await StartAsync(directory: _directory.Combine(name)))
        {
            await OwnAsync(client, _node);
            Assert.NotNull(client.ExportSession());
        }

        Assert.Equal(81, Assert.Single(Warnings));
    }

    private static async Task OwnAsync(CoordinationClient client, string node) =>
        await client.CreateAsync(node, options: new() { Kind = CreateKind.Ephemeral }, cancellationToken: Cancellation);

    /// <summary>Leaves what a killed process leaves: an open session and an unlocked file.</summary>
    private async Task CrashAsync(string node, string? servers = null, string? bootId = null)
    {
        await using CoordinationClient client = server.Connect();
        await OwnAsync(client, node);
        string ensemble = TicketDirectory.EnsembleOf(servers ?? server.ConnectionString);
        using TicketFile file = new TicketDirectory(_directory.Path, ensemble, TimeProvider.System, _log).CreateFile();
        file.Write((await client.DetachAsync())!, bootId ?? LocalFile.BootId());
    }

    private async Task<CoordinationClient> StartAsync(string? servers = null, string? directory = null, SessionTicket? resume = null)
    {
        CoordinationClient client = server.ClientFrom(
            new() { ConnectionString = servers ?? server.ConnectionString, RecoveryDirectory = directory ?? _directory.Path },
            new() { Logger = _log, Resume = resume });
        await client.ConnectAsync(Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);
        return client;
    }

    private async Task<bool> SurvivesRestartAsync(string? servers = null)
    {
        await using CoordinationClient client = await StartAsync(servers);
        return await client.ExistsAsync(_node, Cancellation) is not null;
    }
}
