using Coordination.Recipes;
using Coordination.Recipes.Tests;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Extensions.Tests;

public sealed class Version11Tests : HostFixture
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Asynchronous_validator_of_other_options_decides_whether_the_host_starts(bool isValid)
    {
        await WriteAsync("/config", "");
        using IHost host = BuildHost(builder => builder.Services.AddOptions<Mail>().BindConfiguration("Mail")
            .Validate((_, _) => Task.FromResult(isValid), "The server is down.").ValidateOnStart());

        Exception? error = await Record.ExceptionAsync(() => host.StartAsync());

        Assert.Equal(isValid ? null : "The server is down.", error?.Message);
        await WriteAsync("/config/Other", "1");
        Assert.Equal(RolloutState.Applied, (await SettledAsync()).State);
        if (isValid)
            Assert.Equal(25, host.Services.GetRequiredService<IOptions<Mail>>().Value.Port);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Asynchronous_validator_of_live_options_decides_whether_the_host_starts(bool isValid)
    {
        await WriteAsync("/config/Mail/Port", "465");
        using IHost host = BuildHost(builder => builder.AddLiveOptions<Mail>("Mail").Services.AddSingleton<IValidateOptions<Mail>>(new ServerCheck(isValid)));

        Exception? error = await Record.ExceptionAsync(() => host.StartAsync());

        Assert.Equal(isValid ? null : "The server is down.", error?.Message);
        await WriteAsync("/config/Mail/Port", "587");
        Assert.Equal((RolloutState.Applied, 587), ((await SettledAsync()).State, host.Services.GetRequiredService<IOptions<Mail>>().Value.Port));
    }

    [Fact]
    public async Task Ignored_property_is_neither_bound_nor_checked()
    {
        await WriteAsync("/config/Mail/Computed", "not a number");
        await WriteAsync("/config/Mail/Port", "587");
        using IHost host = BuildHost(static builder => builder.AddLiveOptions<Mail>("Mail"));

        await host.StartAsync();

        Assert.Equal((587, 0), (Current<Mail>(host).Port, Current<Mail>(host).Computed));
        Assert.Equal(RolloutState.Applied, (await SettledAsync()).State);
    }

    /// <summary>This project's dependency file makes that test program load version 11.</summary>
    [Fact]
    public async Task The_tests_of_the_recipes_pass()
    {
        string own = Path.ChangeExtension(typeof(Version11Tests).Assembly.Location, null);
        string[] arguments =
            ["exec", "--depsfile", $"{own}.deps.json", "--runtimeconfig", $"{own}.runtimeconfig.json", typeof(HostFixture).Assembly.Location];

        ProcessResult result = await ProcessRunner.RunAsync("dotnet", arguments, new() { Timeout = 3 * Hang.Limit }, Cancellation);

        Assert.Equal(11, typeof(Options).Assembly.GetName().Version!.Major);
        Assert.True(result.ExitCode == 0, result.Everything);
    }

    private async Task<ConfigurationInstance> SettledAsync() =>
        Assert.Single(await (await ConfigurationRollout.BeginAsync(Writer, "/config")).WaitAsync(Hang.Limit));

    private sealed class ServerCheck(bool isUp) : IAsyncValidateOptions<Mail>
    {
        public ValidateOptionsResult Validate(string? name, Mail options) => ValidateOptionsResult.Success;

        public Task<ValidateOptionsResult> ValidateAsync(string? name, Mail options, CancellationToken cancellationToken = default) =>
            Task.FromResult(isUp ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail("The server is down."));
    }

    public sealed class Mail
    {
        public int Port { get; set; } = 25;

        [ConfigurationIgnore]
        public int Computed { get; set; }
    }
}
