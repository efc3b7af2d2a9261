using System.Net;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes.Tests;

/// <summary>The choice among several addresses and ports. In these tests, a null address stands for the machine's host name.</summary>
public sealed class RegisteredAddressTests
{
    [Theory]
    [InlineData("169.254.7.2 10.0.0.5", "http://[::]:80", "10.0.0.5")]
    [InlineData("169.254.7.2 fd00::5 10.0.0.5 10.0.0.1", "http://[::]:80", "10.0.0.5")]
    [InlineData("169.254.7.2 10.0.0.5", "http://0.0.0.0:80", "10.0.0.5")]
    public void Link_local_address_yields_to_another_IPv4_address(string own, string urls, string expected) =>
        Assert.Equal(expected, Describe(new(), urls, own).Address);

    [Theory]
    [InlineData("docker0=172.17.0.1 eth0=10.0.0.5=gateway", "10.0.0.5")]
    [InlineData("br-0123456789ab=172.18.0.1 docker_gwbridge=172.19.0.1 eth0=10.0.0.5", "10.0.0.5")]
    [InlineData("cni0=10.244.0.1 podman1=10.89.0.1 lxdbr0=10.8.0.1 vEthernet+(nat)=172.20.0.1 Ethernet=10.0.0.5", "10.0.0.5")]
    [InlineData("docker0=172.17.0.1 eth0=fd00::5=gateway", "fd00::5")]
    [InlineData("docker0=172.17.0.1 eth1=192.168.1.5 eth0=10.0.0.5=gateway", "192.168.1.5")]
    public void A_container_bridge_without_a_gateway_comes_last(string own, string expected) =>
        Assert.Equal(expected, Describe(new(), "http://+:80", own).Address);

    [Theory]
    [InlineData("eth1=192.168.1.5 eth0=10.0.0.5=gateway")]
    [InlineData("br0=192.168.1.5 eth0=10.0.0.5=gateway")]
    [InlineData("br-storage-east=192.168.1.5 eth0=10.0.0.5=gateway")]
    [InlineData("vEthernet+(External)=192.168.1.5 eth0=10.0.0.5=gateway")]
    [InlineData("docker0=192.168.1.5=gateway eth0=10.0.0.5=gateway")]
    [InlineData("docker0=192.168.1.5 cni0=10.244.0.1 eth0=fe80::5")]
    public void Other_interfaces_keep_their_order(string own) => Assert.Equal("192.168.1.5", Describe(new(), "http://+:80", own).Address);

    [Theory]
    [InlineData(null, "http://[::]:80 http://0.0.0.0:81 http://127.0.0.1:82", "stock@10.0.0.5:80 stock@10.0.0.5:81")]
    [InlineData("fd00::5", "http://[::]:80", "stock@[fd00::5]:80")]
    [InlineData("127.0.0.1", "http://+:80", "stock@127.0.0.1:80")]
    [InlineData("127.0.0.2", "http://0.0.0.0:80", "stock@127.0.0.2:80")]
    [InlineData("::1", "http://+:80", "stock@[::1]:80")]
    [InlineData("localhost", "http://+:80", "stock@localhost:80")]
    [InlineData("127.0.0.1", "http://localhost:80", "stock@127.0.0.1:80")]
    [InlineData("127.0.0.2", "http://localhost:80", null)]
    [InlineData("127.0.0.1", "http://10.0.0.5:80", null)]
    [InlineData("::1", "http://0.0.0.0:80", null)]
    [InlineData("10.0.0.9", "http://[::]:80", null)]
    [InlineData("stock.test", "http://[::]:80", null)]
    [InlineData("10.0.0.5", "http://127.0.0.1:80", null)]
    [InlineData(null, "http://*:80/shop", null)]
    [InlineData(null, "", null)]
    public void Only_the_sockets_of_the_instances_own_web_server_are_targets(string? address, string serverUrls, string? expected)
    {
        ServiceInstance instance = ServiceEndpoint.Describe(
            "stock", "one", new() { Address = address, Port = 80 }, [], default, serverUrls: serverUrls.Split(' '), ownAddresses: Addresses("10.0.0.5 fd00::5"));

        Assert.Equal(expected, ServiceInstanceJson.Read(ServiceInstanceJson.Write(instance)).Targets);
    }

    [Theory]
    [InlineData("::1 fe80::5 fd00::5 fd00::1", "http://[::]:80")]
    [InlineData("fd00::5", "http://*:80 https://+:443")]
    [InlineData("fd00::5", "http://0.0.0.0:80 http://[::]:80")]
    [InlineData("169.254.7.2 fd00::5", "http://[::]:80")]
    public void IPv6_address_is_registered_without_a_usable_IPv4_address(string own, string urls) =>
        Assert.Equal(new("http://[fd00::5]:80"), Describe(new(), urls, own).ToUri("http"));

    [Theory]
    [InlineData("http://[::]:80", "fd00::1")]
    [InlineData("http://[fd00::5]:80", "fd00::5")]
    [InlineData("http://0.0.0.0:80 http://[::]:81", null)]
    [InlineData("http://[::1]:80 http://0.0.0.0:80", null)]
    [InlineData("http://unix:/run/stock.sock", null)]
    public void Explicit_port_gets_an_IPv6_address_only_if_the_web_server_listens_there(string serverUrls, string? expected)
    {
        ServiceInstance instance = ServiceEndpoint.Describe(
            "stock", "one", new() { Port = 80 }, [], default, serverUrls: serverUrls.Split(' '), ownAddresses: Addresses("fd00::1 fd00::5"));

        Assert.Equal((expected ?? Dns.GetHostName(), 80), (instance.Address, instance.Port));
    }

    [Theory]
    [InlineData("172.17.0.1 10.0.0.5", "http://[::]:80", "172.17.0.1")]
    [InlineData("2001:db8::5 127.0.0.2 169.253.0.1 10.0.0.5", "http://[::]:80", "169.253.0.1")]
    [InlineData("fe80::5 169.254.7.2 169.254.7.1", "http://[::]:80", "169.254.7.2")]
    [InlineData("fd00::5 169.254.7.2", "http://0.0.0.0:80", "169.254.7.2")]
    [InlineData("10.0.0.5", "http://169.254.7.2:80 http://10.0.0.5:80", "169.254.7.2")]
    [InlineData("fd00::5", "http://0.0.0.0:80", null)]
    [InlineData("fd00::5", "http://[::]:80 https://0.0.0.0:443", null)]
    [InlineData("fe80::5", "http://[::]:80", null)]
    [InlineData("", "http://[::]:80", null)]
    public void Other_machines_register_their_first_IPv4_address_or_their_host_name(string own, string urls, string? expected) =>
        Assert.Equal(expected ?? Dns.GetHostName(), Describe(new(), urls, own).Address);

    [Theory]
    [InlineData(80, null, "http://10.0.0.8:81 http://10.0.0.9:80 https://10.0.0.9:443", "10.0.0.9")]
    [InlineData(null, 443, "http://10.0.0.8:80 https://10.0.0.9:443", "10.0.0.9")]
    [InlineData(null, 443, "http://10.0.0.9:443", "10.0.0.9")]
    [InlineData(80, 8443, "https://10.0.0.8:443 http://10.0.0.9:80", "10.0.0.9")]
    [InlineData(80, null, "http://127.0.0.1:80 http://10.0.0.9:81 http://*:80", "10.0.0.5")]
    [InlineData(80, null, "http://127.0.0.1:8080", "10.0.0.5")]
    [InlineData(80, null, "http://10.0.0.9:8080", "10.0.0.5")]
    public void Explicit_ports_select_among_the_URLs_of_the_web_server_and_get_no_other_port(
        int? port, int? sslPort, string serverUrls, string expected)
    {
        ServiceInstance instance = ServiceEndpoint.Describe(
            "stock", "one", new() { Port = port, SslPort = sslPort }, [], default, serverUrls: serverUrls.Split(' '), ownAddresses: Addresses("10.0.0.5"));

        Assert.Equal((expected, port, sslPort), (instance.Address, instance.Port, instance.SslPort));
    }

    [Theory]
    [InlineData("http://localhost:80 https://[::]:443", "10.0.0.5", null, 443)]
    [InlineData("http://[::]:80 https://localhost:443", "10.0.0.5", 80, null)]
    [InlineData("http://10.0.0.1:80 https://10.0.0.2:443", "10.0.0.1", 80, null)]
    [InlineData("http://[::]:80", "10.0.0.5", 80, 443)]
    public void An_explicit_port_that_listens_only_on_another_address_is_left_out(string serverUrls, string address, int? port, int? sslPort)
    {
        ServiceInstance instance = ServiceEndpoint.Describe(
            "stock", "one", new() { Port = 80, SslPort = 443 }, [], default, serverUrls: serverUrls.Split(' '), ownAddresses: Addresses("10.0.0.5"));

        Assert.Equal((address, port, sslPort), (instance.Address, instance.Port, instance.SslPort));
    }

    [Theory]
    [InlineData("http://*:80/shop", "/shop")]
    [InlineData("http://*:80/shop http://*:81/admin", "/")]
    public void A_mapped_port_has_the_path_that_all_URLs_share(string serverUrls, string path)
    {
        ServiceInstance instance = ServiceEndpoint.Describe(
            "stock", "one", new() { SslPort = 443 }, [], default, serverUrls: serverUrls.Split(' '), ownAddresses: Addresses("10.0.0.5"));

        Assert.Equal(path, instance.FindEndpoint("https")!.AbsolutePath);
    }

    [Theory]
    [InlineData(80, "10.0.0.9", 443)]
    [InlineData(8080, "10.0.0.8", null)]
    public void Explicit_port_selects_among_the_URLs_of_the_option(int port, string address, int? sslPort)
    {
        ServiceInstance instance = Describe(new() { Port = port }, "http://10.0.0.8:81 https://10.0.0.9:443 http://10.0.0.9:80");

        Assert.Equal((address, port, sslPort), (instance.Address, instance.Port, instance.SslPort));
    }

    [Theory]
    [InlineData("http://*:80/shop", "/shop")]
    [InlineData("http://*:80/shop/ http://10.0.0.5:80/shop http://*:81/admin", "/shop")]
    [InlineData("http://*:80/shop http://*:80/admin", "/")]
    [InlineData("http://*:80/shop http://*:80", "/")]
    public void Path_is_registered_if_every_URL_of_the_port_has_it(string urls, string expected)
    {
        ServiceInstance instance = Describe(new(), urls);

        Assert.Equal(expected, instance.FindEndpoint("http")?.AbsolutePath);
        Assert.Equal(instance, ServiceInstanceJson.Read(ServiceInstanceJson.Write(DefaultUriSpec.AddTo(instance))));
    }

    [Fact]
    public void Explicit_address_and_port_win()
    {
        ServiceInstance instance = Describe(new() { Address = "169.254.7.2", Port = 81 }, "Health=http://*:81 Http=http://*:80");

        Assert.Equal(("169.254.7.2", 81), (instance.Address, instance.Port));
    }

    [Theory]
    [InlineData("Health=http://*:81 Http=http://*:80", null)]
    [InlineData("admin=https://*:444 Health=http://*:81 http=http://*:80 HTTPS=https://*:443", 443)]
    [InlineData("Health=http://10.0.0.9:81 Http=http://10.0.0.5:80", null)]
    public void Endpoints_named_Http_and_Https_come_first(string urls, int? sslPort)
    {
        ServiceInstance instance = Describe(new(), urls);

        Assert.Equal(("10.0.0.5", 80, sslPort), (instance.Address, instance.Port, instance.SslPort));
    }

    [Theory]
    [InlineData("Api=http://*:80 Web=http://*:81")]
    [InlineData("Api=http://*:80 HttpAdmin=http://*:81")]
    [InlineData("Api=http://*:80 Https=https://*:443")]
    [InlineData("Api=http://*:80 Http=http://localhost:81")]
    [InlineData("Api=http://*:80 Http=http://*:81=Http2")]
    [InlineData("Api=http://*:80 Http=http://*:5001")]
    public void Other_endpoints_keep_their_order(string urls) =>
        Assert.Equal(80, Describe(new() { Endpoints = { ["grpc"] = "http://*:5001" } }, urls).Port);

    [Theory]
    [InlineData("https://{host}:443 https://localhost:443 http://{host}:5001 http://localhost:5001")]
    [InlineData("http://{host}:5001 http://*:80")]
    [InlineData("http://{host}:5001 http://*:80", false)]
    [InlineData("http://{host}:5001 http://*:80", false, "stock.test")]
    [InlineData("Health=http://{host}:81 Http=http://{host}:5001")]
    public void Name_under_localhost_registers_like_localhost(string urls, bool isLocal = true, string? address = null)
    {
        Assert.Equal(At("localhost"), At("Stock.Dev.Localhost"));

        ServiceInstance At(string host) => Describe(new() { Address = address }, urls.Replace("{host}", host, StringComparison.Ordinal), isLocal: isLocal);
    }

    [Theory]
    [InlineData("stock.localhost.example", false)]
    [InlineData("stock.localhost.example", true)]
    [InlineData("notlocalhost", true)]
    public void Other_host_names_are_registered_unchanged(string host, bool isLocal)
    {
        ServiceInstance instance = Describe(new(), $"http://{host}:5001 http://localhost:5001 http://*:80", isLocal: isLocal);

        Assert.Equal((host, 5001), (instance.Address, instance.Port));
    }

    /// <param name="urls">Each is a URL, or a Kestrel endpoint in the form <c>name=url</c> or <c>name=url=protocols</c>.</param>
    private static ServiceInstance Describe(ServiceRegistrationOptions options, string urls, string own = "10.0.0.5", bool isLocal = false)
    {
        using ConfigurationManager configuration = new();
        List<string> listening = [];
        foreach (string[] parts in urls.Split(' ').Select(static url => url.Split('=')))
        {
            listening.Add(parts.ElementAtOrDefault(1) ?? parts[0]);
            if (parts is not [string name, string url, ..])
                continue;
            configuration[$"Kestrel:Endpoints:{name}:Url"] = url;
            configuration[$"Kestrel:Endpoints:{name}:Protocols"] = parts.ElementAtOrDefault(2);
        }

        List<KestrelEndpoint> configured = KestrelEndpoint.Find(configuration, listening);
        return ServiceEndpoint.Describe("stock", "one", options, listening, default, isLocal, configured, ownAddresses: Addresses(own));
    }

    /// <param name="text">Each is an address, <c>interface=address</c> or <c>interface=address=gateway</c>. A plus sign stands for a space.</param>
    private static IEnumerable<OwnAddress> Addresses(string text) =>
        from entry in text.Split(' ', StringSplitOptions.RemoveEmptyEntries)
        let parts = entry.Contains('=', StringComparison.Ordinal) ? entry.Replace('+', ' ').Split('=') : ["eth0", entry]
        select new OwnAddress(IPAddress.Parse(parts[1]), parts[0], HasGateway: parts.Length == 3);
}
