using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

/// <summary>Opens <c>fallback-previous.json</c> in tests/Releases, which eng/release-data/HostedContent.cs wrote.</summary>
public sealed class ReleasedFallbackTests : HostFixture
{
    public static MatrixTheoryData<string, bool> Releases => new(ReleasedFiles.Since("0.4.0"), [true, false]);

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Previous_values_from_an_earlier_release_apply_only_if_the_newest_are_invalid(string release, bool acceptsNewest)
    {
        File.Copy(ReleasedFiles.PathOf(release, "fallback-previous.json"), Fallback);
        using IHost host = BuildHost(
            builder => builder.Services.AddOptions<Prices>().BindConfiguration("Prices").Validate(options => acceptsNewest || options.Vat <= 100),
            source => source.FallbackFile = Fallback);
        await host.StartAsync();

        Prices prices = Current<Prices>(host);

        Assert.Equal(acceptsNewest ? (500, "EUR") : (19, "none"), (prices.Vat, prices.Currency));
    }

    public sealed class Prices
    {
        public int Vat { get; set; }

        public string Currency { get; set; } = "none";
    }
}
