using System.Text;
using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Admin.FourLetter;

/// <summary>A four-letter response of many megabytes is complete and does not block other clients.</summary>
public sealed class LongResponseTests : IDisposable
{
    private const int Sessions = 4;
    private const int WatchesEach = 25_000;

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("wchp", Sessions * WatchesEach * 2)]
    [InlineData("wchc", Sessions * (WatchesEach + 1))]
    public async Task Clients_are_served_while_a_four_letter_client_does_not_consume_its_long_list_of_watches(string word, int lines)
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.FourLetterWords = new HashSet<string> { "*" };
        options.MaxUnreadBytes = 1 << 20;
        await using TestServer server = await TestServer.StartAsync(options);
        List<RawClient> watching = [];
        for (int i = 0; i < Sessions; i++)
            watching.Add(await server.ConnectAsync());
        await server.Host.CallAsync(static (replica, _) => Watch(replica));

        using RawClient requester = await RawClient.DialAsync(server.Endpoint, receiveBuffer: 16 << 10);
        await requester.SendBytesAsync(Encoding.ASCII.GetBytes(word));
        for (int i = 0; i < 20; i++)
            Assert.Equal(ErrorCode.Ok, (await watching[0].CreateAsync($"/n{i}", [])).Header.Error);

        string response = Encoding.UTF8.GetString(await requester.ReadToEndAsync());
        Assert.EndsWith("\n\n", response, StringComparison.Ordinal);
        Assert.Equal(lines, response.Count(static c => c == '\n') - 1);
        watching.ForEach(static client => client.Dispose());
    }

    [Fact]
    public async Task Four_letter_command_still_responds_if_a_client_with_watches_disconnects_during_the_response()
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.FourLetterWords = new HashSet<string> { "*" };
        await using TestServer server = await TestServer.StartAsync(options);
        RawClient watching = await server.ConnectAsync();
        using RawClient other = await server.ConnectAsync();
        await server.Host.CallAsync(static (replica, _) => Watch(replica));
        foreach (string word in (string[])["wchp", "wchc", "dump", "cons"])
        {
            using RawClient requester = await RawClient.DialAsync(server.Endpoint, receiveBuffer: 16 << 10);
            await requester.SendBytesAsync(Encoding.ASCII.GetBytes(word));
            watching.Dispose();
            Assert.Equal(ErrorCode.Ok, (await other.CreateAsync($"/{word}", [])).Header.Error);
            Assert.NotEmpty(await requester.ReadToEndAsync());
        }
    }

    [Fact]
    public async Task Stmk_waits_for_the_rest_of_a_trace_mask_that_arrives_in_two_parts()
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.FourLetterWords = new HashSet<string> { "stmk", "gtmk" };
        await using TestServer server = await TestServer.StartAsync(options);
        using RawClient first = await RawClient.DialAsync(server.Endpoint);
        await first.SendBytesAsync("stmk\0\0"u8.ToArray());
        using RawClient other = await server.ConnectAsync();
        await first.SendBytesAsync(new byte[] { 0, 0, 0, 0, 1, 0 });
        Assert.Equal("256", Encoding.ASCII.GetString(await first.ReadToEndAsync()));

        using RawClient cut = await RawClient.DialAsync(server.Endpoint);
        await cut.SendBytesAsync("stmk\0\0"u8.ToArray());
        cut.HalfClose();
        Assert.Empty(await cut.ReadToEndAsync());
    }

    private static int Watch(Replica replica)
    {
        foreach ((int number, ClientLink link) in replica.Links.Index())
        {
            for (int i = 0; i < WatchesEach; i++)
                Assert.True(replica.State.Watches!.AddData(link, $"/a/watched/path/of/some/length/{number}/{i:d9}"));
        }

        return replica.State.Watches!.Count;
    }
}
