namespace Coordination.Recipes.Tests;

/// <summary>A registration without a template is stored with one, which only other readers see.</summary>
public sealed class DefaultUriSpecTests
{
    [Theory]
    [InlineData("10.0.0.1", 80, null, "http://10.0.0.1:80")]
    [InlineData("stock.test", 80, 443, "https://stock.test:443")]
    [InlineData("fe80::1%eth0", null, 443, "https://[fe80::1]:443")]
    [InlineData("localhost", null, null, null)]
    [InlineData("/run/stock.sock", 80, null, null)]
    public void Stored_template_gives_the_preferred_URI_and_is_not_read_back(string address, int? port, int? sslPort, string? expected)
    {
        ServiceInstance instance = new() { Name = "stock", Id = "one", Address = address, Port = port, SslPort = sslPort };

        ServiceInstance stored = DefaultUriSpec.AddTo(instance);

        Assert.Equal(expected, stored.UriSpec?.Build(stored));
        Assert.Equal(instance, ServiceInstanceJson.Read(ServiceInstanceJson.Write(stored)));
    }

    [Fact]
    public void Template_of_the_application_is_kept()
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
