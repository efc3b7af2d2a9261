using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

public sealed class ConnectionStringTests
{
    [Theory]
    [InlineData(" a:2181 , b ,", "a:2181|b:2181", "")]
    [InlineData("a:2181\n", "a:2181", "")]
    [InlineData("a:2181/", "a:2181", "")]
    [InlineData("a:2181 /app/", "a:2181", "/app")]
    [InlineData("zk_1.example.com.,10.0.0.1:1,zk-0.zk,1a", "zk_1.example.com.:2181|10.0.0.1:1|zk-0.zk:2181|1a:2181", "")]
    [InlineData("[2001:db8::1:2181],2001:db8::1,[fe80::1%1]:2", "[2001:db8::1:2181]:2181|[2001:db8::1]:2181|[fe80::1%1]:2", "")]
    [InlineData("a/my app/v1.2/env=prod/tenant:7/größe_/c++", "a:2181", "/my app/v1.2/env=prod/tenant:7/größe_/c++")]
    public void Harmless_variations_of_a_connection_string_are_normalized(string text, string servers, string chroot)
    {
        ServerList list = ServerList.Parse(text);

        Assert.Equal((servers, chroot), (string.Join('|', list.Servers), list.Chroot));
    }

    [Theory]
    [InlineData("a:2181/app,b:2181/app", "/app,b:2181/app")]
    [InlineData("a/app,b/app", "/app,b/app")]
    [InlineData("a:2181/app;b:2181/app", "/app;b:2181/app")]
    [InlineData("a:2181/app b:2181/app", "/app b:2181/app")]
    [InlineData("a/app:2181", "/app:2181")]
    [InlineData("a:2181/app,", "/app,")]
    [InlineData("a:2181/app;", "/app;")]
    [InlineData("a:2181/app.", "/app.")]
    [InlineData("a:2181/app ", "/app ")]
    [InlineData("a:2181/ app", "/ app")]
    [InlineData("a:2181/app/ ", "/app/ ")]
    [InlineData("a:2181/app\"", "/app\"")]
    [InlineData("a:2181/app\\orders", "/app\\orders")]
    [InlineData("a:2181/app?timeout=5", "/app?timeout=5")]
    [InlineData("a:2181/app # production", "/app # production")]
    [InlineData("a:2181/${CHROOT}", "/${CHROOT}")]
    [InlineData("a:2181/app\u00a0", "/app\\u00A0")]
    [InlineData("a:2181/app\u200b", "/app\\u200B")]
    public void A_chroot_that_looks_like_a_mistake_is_rejected_and_the_message_shows_the_parsed_path(string text, string path)
    {
        string message = Rejection(text);

        Assert.Contains($"'{path}'", message, StringComparison.Ordinal);
        Assert.Contains("AllowUnusualChroot", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a:2181;b:2181", "commas")]
    [InlineData("a;b", "commas")]
    [InlineData("a:2181 b:2181", "commas")]
    [InlineData("a:2181\nb:2181", "commas")]
    [InlineData("zk://a:2181", "Remove 'zk://'")]
    [InlineData("a:2181,tcp://b:2181/app", "Remove 'tcp://'")]
    [InlineData("\"a:2181\"", "host name")]
    [InlineData("Server=a:2181", "host name")]
    [InlineData("${ZK}", "host name")]
    [InlineData("a..b", "host name")]
    [InlineData("a,2181", "host name")]
    [InlineData("10.0.0.1.2181", "host name")]
    [InlineData("010.0.0.1", "host name")]
    [InlineData("a:2888:3888", "one port")]
    [InlineData("::1:2181", "brackets")]
    [InlineData("a:", "port")]
    [InlineData("a:2181/app\r", "U+000D")]
    [InlineData("a:2181//app", "empty segment")]
    [InlineData(" ", "server")]
    public void Malformed_connection_string_is_rejected_with_the_cause(string text, string cause) =>
        Assert.Contains(cause, Rejection(text), StringComparison.Ordinal);

    [Theory]
    [InlineData("orders:secret@a:2181")]
    [InlineData("zk://orders:secret@a:2181/app")]
    [InlineData("Server=zk:2181;User=app;Password=secret")]
    [InlineData("zk:2181/app;pwd=secret")]
    public void Password_in_the_connection_string_does_not_appear_in_the_error_message(string text)
    {
        string message = Rejection(text);

        Assert.Contains("Credentials", message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_AllowUnusualChroot_a_chroot_that_looks_like_a_mistake_is_used_exactly_as_written()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() }, Cancellation);
        await using CoordinationClient outside = TestClient.Create(server.ConnectionString);
        await using CoordinationClient client =
            TestClient.Create(server.ConnectionString + "/app,b:2181/app", static options => options.AllowUnusualChroot = true);

        await client.CreateAsync("/x", cancellationToken: Cancellation);

        Assert.NotNull(await outside.ExistsAsync("/app,b:2181/app/x", Cancellation));
    }

    private static string Rejection(string text)
    {
        string message = Assert.Throws<ArgumentException>(() => CoordinationClient.Create(text)).Message;
        Assert.StartsWith("ConnectionString: ", message, StringComparison.Ordinal);
        Assert.Contains("zk1:2181,zk2:2181/app", message, StringComparison.Ordinal);
        return message;
    }
}
