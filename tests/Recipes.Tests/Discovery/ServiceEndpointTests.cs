namespace Coordination.Recipes.Tests;

public sealed class ServiceEndpointTests
{
    [Theory]
    [InlineData("10.0.0.1", 80, 443, "http://10.0.0.1:80", "https://10.0.0.1:443")]
    [InlineData("10.0.0.1", 80, 443, "http://*:80", "https://10.0.0.1:443")]
    [InlineData("10.0.0.1", 80, null, "http://10.0.0.1:80", "https://10.0.0.2:443")]
    [InlineData("10.0.0.1", 80, null, "http://localhost:8081", "http://10.0.0.1:80", "https://localhost:5001")]
    [InlineData("10.0.0.1", null, 443, "http://unix:/run/kestrel.sock", "http://pipe:/kestrel", "https://10.0.0.1")]
    [InlineData("fe80::1", 80, null, "http://[fe80::1]:80")]
    public void The_advertised_address_and_HTTP_and_HTTPS_ports_are_derived_from_the_listen_URLs(string address, int? port, int? sslPort, params string[] urls)
    {
        ServiceInstance instance = Describe(new(), urls);

        Assert.Equal((address, port, sslPort), (instance.Address, instance.Port, instance.SslPort));
    }

    [Theory]
    [InlineData("http://[::]:80", "https://[::]:443")]
    [InlineData("http://+:80/", "https://*:443/")]
    public void A_wildcard_listen_address_is_advertised_as_an_address_of_this_machine(params string[] urls)
    {
        ServiceInstance instance = Describe(new(), urls);

        Assert.DoesNotContain(instance.Address, (string?[])[null, "", "::", "0.0.0.0", "+", "*"]);
        Assert.Equal(((int?)80, (int?)443), (instance.Port, instance.SslPort));
    }

    [Fact]
    public void A_configured_address_and_port_override_the_listen_URLs_even_loopback_ones()
    {
        ServiceInstance instance = Describe(new() { Address = "here", SslPort = 1 }, "http://localhost:80", "https://localhost:443");

        Assert.Equal(("here", (int?)80, (int?)1), (instance.Address, instance.Port, instance.SslPort));
    }

    [Theory]
    [InlineData("127.0.0.1", "http://127.0.0.1:80", "http://10.0.0.5:81")]
    [InlineData("10.0.0.5", "http://10.0.0.4:81", "http://10.0.0.5:80")]
    public void The_advertised_port_comes_from_the_listen_URL_that_matches_the_configured_address(string address, params string[] urls) =>
        Assert.Equal(80, Describe(new() { Address = address }, urls).Port);

    [Theory]
    [InlineData("Address", "http://localhost:5000", "https://127.0.0.1:5001")]
    [InlineData("port 0", "http://example:0")]
    [InlineData("Port", "http://unix:/run/kestrel.sock")]
    [InlineData("Port")]
    public void Listen_URLs_that_remote_callers_cannot_use_are_rejected(string reason, params string[] urls)
    {
        var refused = Assert.Throws<InvalidOperationException>(() => Describe(new(), urls));

        Assert.Contains(reason, refused.Message, StringComparison.Ordinal);
    }

    private static ServiceInstance Describe(ServiceRegistrationOptions options, params string[] urls) =>
        ServiceEndpoint.Describe("s", "i", options, urls, DateTimeOffset.UtcNow);
}
