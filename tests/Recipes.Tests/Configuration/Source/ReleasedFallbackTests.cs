using Coordination.Testing;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

public sealed class ReleasedFallbackTests : HostFixture
{
    [Fact]
    public async Task File_with_previous_values_opens_and_loses_them_at_the_next_save()
    {
        File.Copy(ReleasedFiles.PathOf("0.4.0", "fallback-previous.json"), Fallback);
        using IHost host = BuildHost(configure: source => source.FallbackFile = Fallback);
        await host.StartAsync();
        Assert.Equal(["Prices:Currency=EUR", "Prices:Vat=500", "Prices=(null)", "applicationName=shop"], Dump(ConfigurationOf(host)));

        await WriteAsync("/config/Prices/Vat", "500");

        await UntilAsync(() => Saved().Count == 1, "the server's values are saved");
        Assert.Equal("""{":added::owner":"/configinPRODUCTION","Prices:Vat":"500"}""", string.Concat((await File.ReadAllTextAsync(Fallback)).Where(static c => !char.IsWhiteSpace(c))));
    }
}
