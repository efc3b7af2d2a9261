using System.Net.Sockets;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Tests.Runtime.Persistence;
using Coordination.Testing;

namespace Coordination.Server.Tests.Admin.FourLetter;

/// <summary>
/// Disk checks neither block the event loop nor use the thread pool. These tests run alone because one exhausts the pool.
/// </summary>
[Collection(nameof(NonParallel))]
public sealed class BackgroundCheckTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("conf", "dataDirSize=")]
    [InlineData("dirs", "datadir_size: ")]
    [InlineData("mntr", "zk_open_file_descriptor_count")]
    public async Task Clients_are_served_while_a_four_letter_command_waits_for_a_slow_disk(string word, string expected)
    {
        using ManualResetEventSlim continues = new();
        using ManualResetEventSlim isAsked = new();
        FailingDisk disk = new();
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.FourLetterWords = new HashSet<string> { "*" };
        await using TestServer server = await TestServer.StartAsync(options, disk);
        try
        {
            disk.Listing = () =>
            {
                isAsked.Set();
                continues.Wait(Hang.Limit);
            };
            using Socket requester = new(SocketType.Stream, ProtocolType.Tcp);
            await requester.ConnectAsync(server.Endpoint, TestContext.Current.CancellationToken);
            await requester.SendAsync(Encoding.ASCII.GetBytes(word), TestContext.Current.CancellationToken);
            Assert.True(isAsked.Wait(Hang.Limit, TestContext.Current.CancellationToken));
            await server.AssertServesNewClientAsync().WaitAsync(Hang.Limit / 2, TestContext.Current.CancellationToken);
            Assert.Equal(0, requester.Available);

            continues.Set();
            using StreamReader response = new(new NetworkStream(requester));
            Assert.Contains(expected, await response.ReadToEndAsync(TestContext.Current.CancellationToken), StringComparison.Ordinal);
        }
        finally
        {
            continues.Set();
        }
    }

    [Fact]
    public async Task Mntr_commands_that_arrive_during_a_disk_usage_scan_trigger_only_one_more_scan_in_total()
    {
        const int Requesters = 100;
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        using ManualResetEventSlim continues = new(initialState: true);
        using ManualResetEventSlim isAsked = new();
        int listings = 0;
        FailingDisk disk = new();
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        await using TestServer server = await TestServer.StartAsync(options, disk);
        try
        {
            disk.Listing = () =>
            {
                Interlocked.Increment(ref listings);
                isAsked.Set();
                continues.Wait(Hang.Limit);
            };
            await SendCommandAsync();
            int each = Interlocked.Exchange(ref listings, 0);

            continues.Reset();
            isAsked.Reset();
            Task<string> first = SendCommandAsync();
            Assert.True(isAsked.Wait(Hang.Limit, cancellation));
            Task<string>[] others = [.. Enumerable.Range(0, Requesters).Select(_ => SendCommandAsync())];
            await Eventually.HoldsAsync(
                () => server.Host.CallAsync(static (_, traffic) => traffic.Clients.Count(static client => client.PendingCommand != 0) == Requesters + 1),
                Hang.Limit, static () => "not all have asked", cancellation);

            continues.Set();
            foreach (string response in await Task.WhenAll(others.Append(first)))
                Assert.StartsWith("zk_version\t", response, StringComparison.Ordinal);
            Assert.Equal(2 * each, Volatile.Read(ref listings));
        }
        finally
        {
            continues.Set();
        }

        Task<string> SendCommandAsync() => FourLetterWord.SendCommandAsync(server.Endpoint.Port, "mntr", cancellation);
    }

    [Fact]
    public async Task Writes_resume_after_space_is_freed_even_if_the_thread_pool_is_exhausted()
    {
        FailingDisk disk = new() { Available = new DiskSpace(1L << 20, 1L << 32) };
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.DiskReserve = 16 << 20;
        options.DiskReserveCheckInterval = TimeSpan.FromMilliseconds(20);
        await using TestServer server = await TestServer.StartAsync(options, disk);
        bool areBlocked = false;
        bool isBack = false;

        // Not disposed, because queued work items may still use it after the test.
        ManualResetEventSlim release = new();
        ThreadPool.GetMaxThreads(out int workers, out int completions);
        ThreadPool.GetMinThreads(out int min, out _);
        Thread observer = new(() =>
        {
            // Keep the thread pool exhausted until this thread sees the expected log line or times out.
            ThreadPool.SetMaxThreads(min, completions);
            int blocked = 0;
            for (int i = 0; i < min; i++)
            {
                ThreadPool.UnsafeQueueUserWorkItem(
                    _ =>
                    {
                        Interlocked.Increment(ref blocked);
                        release.Wait();
                    },
                    null);
            }

            areBlocked = SpinWait.SpinUntil(() => Volatile.Read(ref blocked) == min, Hang.Limit);
            disk.Available = new DiskSpace(1L << 30, 1L << 32);
            isBack = SpinWait.SpinUntil(() => server.Log.Any(static line => line.StartsWith("406 ", StringComparison.Ordinal)), Hang.Limit);
            release.Set();
            ThreadPool.SetMaxThreads(workers, completions);
        });
        observer.Start();
        await Task.Factory.StartNew(observer.Join, TestContext.Current.CancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        Assert.True(areBlocked, "The thread pool was not fully blocked.");
        Assert.True(isBack, string.Join('\n', server.Log));
        using RawClient client = await server.ConnectAsync();
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [1])).Header.Error);
    }
}
