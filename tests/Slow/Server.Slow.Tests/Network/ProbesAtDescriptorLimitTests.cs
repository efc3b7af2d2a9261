using System.Net;
using System.Net.Sockets;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network;

/// <summary>A server process that has more clients than file descriptors.</summary>
public sealed class ProbesAtDescriptorLimitTests : IDisposable
{
    private const int Descriptors = 640;

    private readonly TempDirectory _directory = new();
    private readonly List<RawClient> _clients = [];

    public void Dispose()
    {
        _clients.ForEach(static client => client.Dispose());
        _directory.Dispose();
    }

    [Theory]
    [InlineData("polling")]
    [InlineData("streams")]
    public async Task At_the_file_descriptor_limit_four_letter_commands_work_while_new_sessions_are_rejected(string transport)
    {
        await using ProgramProcess server = Start($"coordination.transport={transport}");
        IPEndPoint endpoint = await FillAsync(server);

        Assert.Equal("imok", await SendCommandAsync(endpoint, "ruok"));
        Assert.Contains("Mode: standalone", await SendCommandAsync(endpoint, "srvr"), StringComparison.Ordinal);
        Assert.Contains($"zk_max_file_descriptor_count\t{Descriptors}", await SendCommandAsync(endpoint, "mntr"), StringComparison.Ordinal);
        Assert.False(await TryOpenSessionAsync(endpoint));
        Assert.Equal(ErrorCode.Ok, (await _clients[0].CreateAsync("/served", [1])).Header.Error);
        Assert.DoesNotContain("Out of file descriptors", server.Process.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task At_the_file_descriptor_limit_the_HTTP_ports_respond_while_new_sessions_are_rejected()
    {
        await using ProgramProcess server = Start(
            "admin.serverAddress=127.0.0.1\nadmin.serverPort=0\nmetricsProvider.httpHost=127.0.0.1\nmetricsProvider.httpPort=0");
        string admin = await UrlAsync(server, "AdminServer is listening");
        string metrics = await UrlAsync(server, "Prometheus metrics on");
        IPEndPoint endpoint = await FillAsync(server);

        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        foreach (string url in new[] { $"{admin}/health/live", $"{admin}/health/ready", $"{admin}/commands/ruok", metrics })
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri(url), Cancellation);
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        }

        Assert.False(await TryOpenSessionAsync(endpoint));
        Assert.DoesNotContain("Out of file descriptors", server.Process.Output, StringComparison.Ordinal);
    }

    private static async Task<string> UrlAsync(ProgramProcess server, string message)
    {
        string line = await server.Process.WaitForLineAsync(text => text.Contains(message, StringComparison.Ordinal), Hang.Limit, Cancellation);
        return line[line.IndexOf("http://", StringComparison.Ordinal)..];
    }

    private static async Task<string> SendCommandAsync(IPEndPoint endpoint, string command)
    {
        using TcpClient probe = new();
        await probe.ConnectAsync(endpoint, Cancellation);
        await probe.GetStream().WriteAsync(Encoding.ASCII.GetBytes(command + "\n"), Cancellation);
        using StreamReader answer = new(probe.GetStream());
        return await answer.ReadToEndAsync(Cancellation).WaitAsync(Hang.Limit, Cancellation);
    }

    private ProgramProcess Start(string settings)
    {
        LinuxOnly.Require();
        return ProgramProcess.Start(
            _directory, $"maxClientCnxns=0\nmaxSessionTimeout=120000\n{settings}", "prlimit", $"--nofile={Descriptors}");
    }

    /// <summary>Opens sessions up to the limit, and then silent connections, which must not crowd out health probes.</summary>
    private async Task<IPEndPoint> FillAsync(ProgramProcess server)
    {
        IPEndPoint endpoint = (await server.ServesAsync())!;
        while (await TryOpenSessionAsync(endpoint))
            Assert.InRange(_clients.Count, 1, Descriptors);
        Assert.InRange(_clients.Count, Descriptors / 4, Descriptors);
        for (int i = 0; i < 100; i++)
            _clients.Add(await RawClient.DialAsync(endpoint));
        return endpoint;
    }

    private async Task<bool> TryOpenSessionAsync(IPEndPoint endpoint)
    {
        try
        {
            _clients.Add(await RawClient.ConnectAsync(endpoint, 120_000));
            return true;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return false;
        }
    }
}
