using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Coordination.Proof.Worker.LoadGenerators;

/// <summary>Opens many misbehaving connections without overflowing the listen backlog, and counts how many the server closes.</summary>
internal sealed class LoadClients(string kind, IPEndPoint server, int count) : IDisposable
{
    private const int OpeningAtOnce = 128;

    /// <summary>How long to wait for the server to close a connection. This is far longer than the server should need.</summary>
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(25);

    private readonly SemaphoreSlim _opening = new(OpeningAtOnce, OpeningAtOnce);
    private readonly ConcurrentBag<TimeSpan> _lives = [];
    private int _opened;
    private int _unopened;

    /// <summary>
    /// Opens the connections, calls <paramref name="misbehave"/> with each socket and its number, waits for the server to close them, and
    /// prints a report.
    /// </summary>
    public static async Task RunAsync(
        string kind, IPEndPoint server, int count, Func<Socket, int, CancellationToken, Task> misbehave, CancellationToken stop)
    {
        using var load = new LoadClients(kind, server, count);
        await load.RunAsync(misbehave, stop);
    }

    public void Dispose() => _opening.Dispose();

    private async Task RunAsync(Func<Socket, int, CancellationToken, Task> misbehave, CancellationToken stop)
    {
        await Task.WhenAll(Enumerable.Range(0, count).Select(number => LiveAsync(number, misbehave, stop)).ToArray());
        TimeSpan[] lives = [.. _lives.Order()];
        await Console.Out.WriteLineAsync(new LoadReport(
            kind, _opened, _unopened, lives.Length, lives.FirstOrDefault(), lives.ElementAtOrDefault(lives.Length / 2), lives.LastOrDefault()).ToLine());
    }

    private async Task LiveAsync(int number, Func<Socket, int, CancellationToken, Task> misbehave, CancellationToken stop)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await _opening.WaitAsync(stop);

        // Read the start time before connecting, because this busy process may notice the established connection a second late.
        TimeSpan born = BootClock.Now;
        try
        {
            await socket.ConnectAsync(server, stop);
            Interlocked.Increment(ref _opened);
        }
        catch (SocketException)
        {
            Interlocked.Increment(ref _unopened);
            return;
        }
        finally
        {
            _opening.Release();
        }

        if (await EndsAsync(socket, number, misbehave, stop))
            _lives.Add(BootClock.Now - born);
    }

    private static async Task<bool> EndsAsync(Socket socket, int number, Func<Socket, int, CancellationToken, Task> misbehave, CancellationToken stop)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stop);
        timeout.CancelAfter(WaitLimit);
        try
        {
            Task reading = ReadToEndAsync(socket, timeout.Token);
            using var readingEnded = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token);
            Task acting = misbehave(socket, number, readingEnded.Token);
            await reading;
            await readingEnded.CancelAsync();
            await acting;
            return true;
        }
        catch (OperationCanceledException)
        {
            stop.ThrowIfCancellationRequested();
            return !timeout.IsCancellationRequested;
        }
        catch (SocketException)
        {
            return true;
        }
    }

    private static async Task ReadToEndAsync(Socket socket, CancellationToken cancellationToken)
    {
        byte[] buffer = new byte[64];
        try
        {
            while (await socket.ReceiveAsync(buffer, cancellationToken) > 0)
            {
                // Discards the server's responses. Only the close matters.
            }
        }
        catch (SocketException)
        {
            // A reset counts as a close.
        }
    }
}
