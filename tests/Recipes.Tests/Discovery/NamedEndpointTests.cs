using System.Text;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes.Tests;

public sealed class NamedEndpointTests
{
    private static readonly ServiceInstance Instance = new() { Name = "stock", Id = "one", Address = "10.0.0.1", Port = 80 };

    [Theory]
    [InlineData("http://10.0.0.1:5001", "http://10.0.0.1:5000")]
    [InlineData("http://*:5001", "http://+:5000")]
    [InlineData("http://10.0.0.1:0", "http://10.0.0.1:0")]
    public void Kestrel_endpoints_are_registered_by_name_and_the_HTTP_1_endpoint_is_the_main_port(string grpc, string http)
    {
        IConfiguration configuration = new ConfigurationBuilder().AddInMemoryCollection(
        [
            new("Kestrel:Endpoints:Admin:Url", "http://localhost:9000"),
            new("Kestrel:Endpoints:Grpc:Url", grpc),
            new("Kestrel:Endpoints:Grpc:Protocols", "http2"),
            new("Kestrel:Endpoints:Http:Url", http),
            new("Kestrel:Endpoints:Socket:Url", "http://unix:/run/stock.sock"),
        ]).Build();
        string[] urls = ["http://localhost:9000", "http://10.0.0.1:5001", "http://10.0.0.1:5000", "http://unix:/run/stock.sock"];

        ServiceInstance instance = ServiceEndpoint.Describe(
            "stock", "one", new(), urls, DateTimeOffset.UnixEpoch, configured: KestrelEndpoint.Find(configuration, urls));

        Assert.Equal(5000, instance.Port);
        Assert.Equal("[Grpc=http://10.0.0.1:5001/]", instance.Endpoints.ToString());
        Assert.Equal(new("http://10.0.0.1:5000"), instance.FindEndpoint("http", "http"));
    }

    [Fact]
    public void A_named_endpoint_with_a_wildcard_host_gets_the_instance_address_and_does_not_supply_the_instance_Port()
    {
        ServiceRegistrationOptions options = new() { Endpoints = { ["grpc"] = "http://*:5001", ["public"] = "https://shop.test" } };

        ServiceInstance instance = ServiceEndpoint.Describe(
            "stock", "one", options, ["http://[fd00::1]:5001", "http://[fd00::1]:5000"], DateTimeOffset.UnixEpoch);

        Assert.Null(ServiceRegistrationRules.Violation(options));
        Assert.Equal(5000, instance.Port);
        Assert.Equal("[grpc=http://[fd00::1]:5001/, public=https://shop.test/]", instance.Endpoints.ToString());
    }

    [Theory]
    [InlineData("grpc", "5001")]
    [InlineData("grpc", "localhost:5001")]
    [InlineData("grpc", "http://*:0")]
    [InlineData("_grpc", "http://*:5001")]
    [InlineData("a.b", "http://*:5001")]
    public void Invalid_named_endpoint_is_rejected(string name, string url) =>
        Assert.StartsWith("Endpoints", ServiceRegistrationRules.Violation(new() { Endpoints = { [name] = url } }), StringComparison.Ordinal);

    [Fact]
    public void Named_endpoints_are_serialized_and_compared_by_value()
    {
        ServiceInstance instance = Instance with { Endpoints = new Dictionary<string, Uri> { ["grpc"] = new("http://10.0.0.1:5001") } };

        ServiceInstance read = ServiceInstanceJson.Read(ServiceInstanceJson.Write(instance));

        Assert.Equal(instance, read);
        Assert.Equal(instance.GetHashCode(), read.GetHashCode());
        Assert.NotEqual(Instance, read);
    }

    [Theory]
    [InlineData("[1]")]
    [InlineData("""{"a":1,"b":"/path","c":null}""")]
    public void The_JSON_property_named_endpoints_is_ignored_if_it_does_not_map_names_to_URLs(string endpoints) =>
        Assert.Empty(ServiceInstanceJson.Read(Encoding.UTF8.GetBytes($$"""{"name":"stock","endpoints":{{endpoints}}}""")).Endpoints);

    [Theory]
    [InlineData("[1]")]
    [InlineData("""{"http":1}""")]
    [InlineData("""{"http":"@other.test/"}""")]
    [InlineData("""{"http":"http://other.test/shop"}""")]
    public void The_JSON_property_named_paths_is_ignored_if_it_does_not_map_names_to_paths(string paths)
    {
        ServiceInstance instance = ServiceInstanceJson.Read(Encoding.UTF8.GetBytes($$"""{"address":"10.0.0.1","port":81,"paths":{{paths}}}"""));

        Assert.Equal("http://10.0.0.1:81/", instance.FindEndpoint("http")?.AbsoluteUri);
    }

    [Theory]
    [InlineData("http://_grpc.stock/a?b", "stock", "http://10.0.0.1:5001/a?b")]
    [InlineData("https+http://_grpc.stock/a", "_grpc.stock", "http://10.0.0.1/a")]
    public void A_host_prefix_with_an_underscore_selects_a_named_endpoint_unless_the_prefix_is_part_of_the_service_name(
        string url, string service, string expected)
    {
        Dictionary<string, Uri> endpoints = new() { ["grpc"] = new("http://10.0.0.1:5001") };
        Uri uri = new(url);

        Assert.Equal(expected, LogicalAddress.Read(uri)!.At(Instance with { Name = service, Endpoints = endpoints }, uri).AbsoluteUri);
    }
}
