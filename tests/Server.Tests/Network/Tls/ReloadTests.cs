using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Threading;
using Coordination.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Network.Tls;

public sealed class ReloadTests : IDisposable
{
    private static readonly int Reloads = TestScale.Of(50, 1000, 1000);

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Repeated_reloads_do_not_leak_old_certificates()
    {
        using TestAuthority authority = new();
        string file = _directory.Combine("server.pem");
        byte[][] contents = [Content(authority, "CN=one"), Content(authority, "CN=two")];
        await File.WriteAllBytesAsync(file, contents[0], TestContext.Current.CancellationToken);

        Channel<int> events = Channel.CreateUnbounded<int>();
        using FakeLoggerProvider logger = new(FakeLogCollector.Create(new()
        {
            OutputFormatter = static record => $"{record.Id.Id}",
            OutputSink = id => events.Writer.TryWrite(int.Parse(id)),
        }));
        using ILoggerFactory loggers = LoggerFactory.Create(logging => logging.AddProvider(logger));
        FakeTimeProvider time = new();
        ServerTlsOptions options = new() { ReloadCertificates = true, ClientCertificates = ClientCertificates.None };
        options.KeyStore.Location = file;
        await using TlsCertificates certificates = new(options, new ServerLog(loggers.CreateLogger("test"), new MonotonicClock(time)), time);
        certificates.BeginWatching();

        List<WeakReference> old = [];
        for (int i = 1; i <= Reloads; i++)
        {
            Remember(certificates, old);
            await File.WriteAllBytesAsync(file, contents[i % 2], TestContext.Current.CancellationToken);
            time.Advance(TimeSpan.FromSeconds(1));
            using CancellationTokenSource limit = new(Hang.Limit);
            Assert.Equal(501, await events.Reader.ReadAsync(limit.Token));
        }

        Assert.Equal(Reloads, old.Count);
        await Eventually.HoldsAsync(
            () =>
            {
                GC.Collect();
                GC.WaitForPendingFinalizers();
                return old.Count(static reference => reference.IsAlive) <= 2;
            },
            Hang.Limit,
            () => $"{old.Count(static reference => reference.IsAlive)} of {Reloads} are still there");
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void Remember(TlsCertificates certificates, List<WeakReference> old) => old.Add(new WeakReference(certificates.Current));

    private byte[] Content(TestAuthority authority, string subject)
    {
        string path = _directory.Combine("made.pem");
        TestAuthority.WritePem(path, authority.Issue(subject, use: TestAuthority.ServerUse));
        return File.ReadAllBytes(path);
    }
}
