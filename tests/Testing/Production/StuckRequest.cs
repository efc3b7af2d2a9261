using System.Text.RegularExpressions;

namespace Coordination.Testing;

/// <summary>
/// An incident on a <see cref="ProductionEnsemble"/>: a request of <c>orders</c> hangs while it holds a lock, and a second instance is refused.
/// </summary>
public sealed partial class StuckRequest(ProductionApplication caller, Task<(bool IsSuccess, string Body)> hanging, string instance, string trace)
{
    public const string Lock = "/apps/orders/locks/shows/7";
    public const string Work = "GET /shows/{id}";
    public const string ReadOnlyContext = "ensemble/people/support/context.json";
    public const string FullContext = "ensemble/people/operator/context.json";

    private const string Url = "/shows/7";

    /// <summary>The host and process of the holder.</summary>
    public string Instance => instance;

    /// <summary>The ID of the holder's trace, as the second instance has logged it.</summary>
    public string Trace => trace;

    [GeneratedRegex(@"timed out, and (?<instance>\S+) held it throughout.*Work: GET /shows/\{id\}.*Trace: (?<trace>[0-9a-f]{32})", RegexOptions.None, 1000)]
    private static partial Regex Report { get; }

    public static async Task<StuckRequest> StartAsync(ProductionEnsemble production)
    {
        await production.FollowAsync("Start the ensemble");
        await production.FollowAsync("Add the applications");
        await production.PublishAsync("orders");
        await production.PublishAsync("billing");
        await production.FollowAsync("Deploy them");
        await production.FollowAsync("Give people access");
        await production.SucceedAsync("cert", "issue", "operator", "--full");
        ProductionApplication holder = await production.StartApplicationAsync("orders", program: null, "--trace", "true");
        ProductionApplication caller = await production.StartApplicationAsync("orders");

        Task<(bool IsSuccess, string Body)> hanging = holder.SendAsync($"{Url}?hangs=true");
        await Eventually.HoldsAsync(
            async () => (await production.SucceedAsync("locks")).Contains(Lock, StringComparison.Ordinal), () => holder.Process.Output);
        await Eventually.HoldsAsync(async () => await IsRefusedAsync(caller) && Report.IsMatch(caller.Process.Output), () => caller.Process.Output);
        Match report = Report.Match(caller.Process.Output);
        return report.Groups["instance"].Value == $"{Environment.MachineName}/{holder.Process.Id}"
            ? new(caller, hanging, report.Groups["instance"].Value, report.Groups["trace"].Value)
            : throw new InvalidOperationException($"The log names another holder: {report.Value}");
    }

    /// <summary>Sends another request for the lock, and returns whether it got 409.</summary>
    public Task<bool> IsRefusedAsync() => IsRefusedAsync(caller);

    /// <summary>Waits until the hanging request has ended, requires that the next one succeeds, and returns the first one's response.</summary>
    public async Task<string> EndAsync()
    {
        (_, string body) = await hanging.WaitAsync(Hang.Limit, CurrentTest.Cancellation);
        await caller.GetAsync(Url);
        return body;
    }

    private static async Task<bool> IsRefusedAsync(ProductionApplication caller) =>
        (await caller.SendAsync(Url)).Body.Contains("The resource is locked.", StringComparison.Ordinal);
}
