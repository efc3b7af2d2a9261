using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.FeatureManagement;

namespace Coordination.Frameworks.Tests;

public sealed class RoutingTests : ApplicationFixture
{
    [Theory, MemberData(nameof(Sources))]
    public async Task YARP_follows_destinations_and_new_routes(Source source)
    {
        await BuildAsync(
            source,
            [
                "Proxy:Routes:orders:ClusterId=shop", "Proxy:Routes:orders:Match:Path=/orders/{**rest}",
                "Proxy:Clusters:shop:LoadBalancingPolicy=RoundRobin", $"Proxy:Clusters:shop:Destinations:a:Address={Mock.Url}/blue",
            ],
            static builder => builder.Services.AddReverseProxy().LoadFromConfig(builder.Configuration.GetSection("Proxy")));
        App.MapReverseProxy();
        await App.StartAsync();

        Assert.Equal("/blue/orders/1", await GetAsync("/orders/1"));
        await ChangeAsync($"Proxy:Clusters:shop:Destinations:a:Address={Mock.Url}/green");
        await RespondsAsync("/green/orders/1", "/orders/1");
        await ChangeAsync("Proxy:Routes:stock:ClusterId=shop", "Proxy:Routes:stock:Match:Path=/stock", "Proxy:Routes:stock:Transforms:0:PathPrefix=/v2");
        await RespondsAsync("/green/v2/stock", "/stock");
        await AssertQuietAsync();
    }

    [Theory, MemberData(nameof(Sources))]
    public async Task Kestrel_listens_on_stored_and_added_endpoints(Source source)
    {
        string[] urls = [.. LoopbackPort.Free(2).Select(static port => $"http://127.0.0.1:{port}")];
        await BuildAsync(
            source,
            [$"Kestrel:Endpoints:Main:Url={urls[0]}", "Kestrel:EndpointDefaults:Protocols=Http1", "Kestrel:Limits:MaxRequestLineSize=200"],
            static builder => builder.Services.Configure<KestrelServerOptions>(builder.Configuration.GetSection("Kestrel")));
        App.MapGet("/", static () => "home");
        await App.StartAsync();

        Assert.Equal(urls[0], Assert.Single(App.Urls));
        Assert.Equal("414", await GetAsync("/" + new string('a', 200)));
        await ChangeAsync($"Kestrel:Endpoints:Admin:Url={urls[1]}");
        await Eventually.HoldsAsync(() => App.Urls.Count == 2, static () => "Kestrel did not add the endpoint.");
        Assert.Equal("home", await GetAsync(urls[1]));
        await AssertQuietAsync();
    }

    [Theory, MemberData(nameof(Sources))]
    public async Task Feature_management_follows_flags_and_filters(Source source)
    {
        const string Filter = "FeatureManagement:Sale:EnabledFor:0";
        await BuildAsync(
            source,
            ["FeatureManagement:Checkout=true", $"{Filter}:Name=Percentage", $"{Filter}:Parameters:Value=0"],
            static builder => builder.Services.AddFeatureManagement());
        App.MapGet("/", static async (IFeatureManager flags) => $"{await flags.IsEnabledAsync("Checkout")} {await flags.IsEnabledAsync("Sale")}");
        await App.StartAsync();

        Assert.Equal("True False", await GetAsync("/"));
        await ChangeAsync("FeatureManagement:Checkout=false", $"{Filter}:Parameters:Value=100");
        await RespondsAsync("False True", "/");
        await AssertQuietAsync();
    }
}
