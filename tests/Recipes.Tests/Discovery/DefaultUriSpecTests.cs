namespace Coordination.Recipes.Tests;

/// <summary>
/// If a service instance has no URI template, a default one is stored in its znode for other client libraries to use. This library removes
/// the default again when it reads the instance.
/// </summary>
public sealed class DefaultUriSpecTests
{
    [Theory]
    [InlineData("10.0.0.1", 80, null, "http://10.0.0.1:80")]
    [InlineData("stock.test", 80, 443, "https://stock.test:443")]
    [InlineData("fe80::1%eth0", null, 443, "https://[fe80::1]:443")]
    [InlineData("localhost", null, null, null)]
    [InlineData("/run/stock.sock", 80, null, null)]
    public void The_default_URI_template_prefers_HTTPS_and_is_removed_when_the_instance_is_read(
        string address, int? port, int? sslPort, string? expected)
    {
        ServiceInstance instance = new() { Name = "stock", Id = "one", Address = address, Port = port, SslPort = sslPort };

        ServiceInstance stored = DefaultUriSpec.AddTo(instance);

        Assert.Equal(expected, stored.UriSpec?.Build(stored));
        Assert.Equal(instance, ServiceInstanceJson.Read(ServiceInstanceJson.Write(stored)));
    }

    [Fact]
    public void Custom_URI_template_is_preserved()
    {
        ServiceInstance instance = new()
        {
            Name = "stock",
            Id = "one",
            Address = "10.0.0.1",
            Port = 80,
            UriSpec = UriSpec.Parse("{scheme}://{address}:{port}"),
        };

        Assert.Equal(instance, ServiceInstanceJson.Read(ServiceInstanceJson.Write(DefaultUriSpec.AddTo(instance))));
    }
}
