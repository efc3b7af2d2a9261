using System.Collections.Concurrent;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

public sealed class RejectedClientTests : TlsClientSetup, IAsyncLifetime
{
    private const int Limit = RetryTurn.MaxConcurrent;

    private readonly List<CoordinationClient> _clients = [];
    private readonly ConcurrentQueue<int> _retrying = new();
    private readonly ManualResetEventSlim _mayRetry = new();
    private EmbeddedServer _server = null!;
    private int _rejectionsLeft;

    public async ValueTask InitializeAsync()
    {
        foreach (string name in (string[])["billing", "orders"])
        {
            using X509Certificate2 certificate = Authority.Issue($"CN={name}", use: TestAuthority.ClientUse);
            TestAuthority.WritePem(Files.Combine($"{name}.pem"), certificate);
        }

        await File.WriteAllTextAsync(Files.Combine("ca.pem"), Authority.Root.ExportCertificatePem(), Cancellation);
        _server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider(), Configure = Secure });
    }

    public async ValueTask DisposeAsync()
    {
        _mayRetry.Set();
        await Task.WhenAll(_clients.Select(static client => client.DisposeAsync().AsTask()));
        await _server.DisposeAsync();
        _mayRetry.Dispose();
        Dispose();
    }

    [Fact]
    public async Task Rejected_clients_take_turns_and_all_connect_once_the_server_accepts_them()
    {
        await RejectAsync(2 * Limit);
        Assert.Equal(Limit, _retrying.Count);

        CoordinationClient waiting = _clients.Where((_, index) => !_retrying.Contains(index)).First();
        CoordinationClient retrying = _clients[_retrying.First()];
        await waiting.DisposeAsync();
        await retrying.DisposeAsync();
        await WaitForRetriesAsync(Limit + 1);
        Assert.Equal(Limit + 1, _retrying.Count);

        _mayRetry.Set();
        await Task.WhenAll(_clients.Except([waiting, retrying]).Select(ReadAsync));
    }

    [Fact]
    public async Task Waiting_clients_delay_no_session_no_first_attempt_and_no_other_certificate()
    {
        CoordinationClient holder = Connect("billing.pem");
        await ReadAsync(holder);
        long session = holder.Session.Id;
        await RejectAsync(Limit + 1);

        Volatile.Write(ref _rejectionsLeft, 1);
        await _server.RestartAsync(Cancellation);
        await Eventually.HoldsAsync(() => Volatile.Read(ref _rejectionsLeft) < 0, static () => "the session's client did not retry");
        await ReadAsync(holder);
        await ReadAsync(Connect("billing.pem"));
        Volatile.Write(ref _rejectionsLeft, 1);
        await ReadAsync(Connect("orders.pem"));

        Assert.Equal(session, holder.Session.Id);
    }

    private static async Task ReadAsync(CoordinationClient client) =>
        Assert.NotNull(await client.ExistsAsync("/", Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation));

    /// <summary>Starts clients whose first attempt is rejected, and whose second one blocks until the test releases it.</summary>
    private async Task RejectAsync(int count)
    {
        // With TLS 1.2, the server's reset can arrive before the client has finished its handshake.
        PlatformFeatures.RequireTlsServer(SslProtocols.Tls13);
        Volatile.Write(ref _rejectionsLeft, count);
        foreach (int index in Enumerable.Range(_clients.Count, count))
        {
            int attempts = 0;
            await Connect("billing.pem", new() { ConfigureTls = _ => BlockRetry(index, ++attempts) }).WaitForProblemAsync("Tried");
        }

        await WaitForRetriesAsync(Limit);
    }

    private void BlockRetry(int index, int attempt)
    {
        if (attempt == 1)
            return;

        _retrying.Enqueue(index);
        _mayRetry.Wait(CancellationToken.None);
    }

    private Task WaitForRetriesAsync(int count) => Eventually.HoldsAsync(() => _retrying.Count >= count, () => $"{_retrying.Count} clients retry");

    private CoordinationClient Connect(string file, CoordinationClientServices? services = null)
    {
        CoordinationOptions options = new() { ConnectionString = _server.ConnectionString };
        Enable(options, file);
        options.Tls.KeyPassword = null;
        _clients.Add(TestClient.From(options, services));
        _ = _clients[^1].ConnectAsync(Cancellation).AsTask();
        return _clients[^1];
    }

    private void Secure(CoordinationServerOptions options)
    {
        options.Tls.OnClientPort = true;
        options.Tls.Certificate = Authority.Issue("CN=localhost", use: TestAuthority.ServerUse);
        options.Tls.TrustedRoots.Add(Authority.Root);
        options.Tls.ConfigureHandshake = handshake =>
            handshake.RemoteCertificateValidationCallback = (_, _, _, _) => Interlocked.Decrement(ref _rejectionsLeft) < 0;
    }
}
