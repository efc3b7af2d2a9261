using System.Globalization;
using Coordination.Bench.Targets;
using Coordination.Recipes;
using Medallion.Threading.Redis;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;

namespace Coordination.Bench.Requests;

/// <summary>The README's first example in a process of its own, with one of three kinds of lock.</summary>
internal static class LockedApplication
{
    public const string Verb = "locked-application";
    public const string NoLock = "none";
    public const string RedisLock = "redis";
    public const string SdkLock = "sdk";

    private const string Route = "/orders/{id}/pay";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <param name="release">The release of the SDK, or null for the current build.</param>
    public static ServerProcess Launch(string name, string kind, string? release, params string[] settings) => ServerProcess.Launch(
        name,
        Directory.CreateTempSubdirectory("coordination-bench-web-").FullName,
        ServerProcess.FreePort(),
        port => new("dotnet", [typeof(LockedApplication).Assembly.Location, Verb, kind, release ?? "", $"urls=http://127.0.0.1:{port}", .. settings]));

    public static Task RunAsync(string kind, string release, string[] settings) =>
        SdkBuild.CurrentAnd(release.Length == 0 ? null : release)[^1].Bind(ServeAsync)(kind, settings);

    private static async Task ServeAsync(string kind, string[] settings)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(settings);
        builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
        if (kind == SdkLock)
            builder.AddCoordination();
        await using WebApplication app = builder.Build();
        app.MapGet("/allocated", static () => GC.GetTotalAllocatedBytes(precise: true).ToString(CultureInfo.InvariantCulture));
        app.MapGet("/compiling", static () => System.Runtime.JitInfo.GetCompilationTime().Ticks.ToString(CultureInfo.InvariantCulture));

        await using ConnectionMultiplexer? redis = kind == RedisLock ? await ConnectionMultiplexer.ConnectAsync(app.Configuration["Redis"]!) : null;
        if (kind == SdkLock)
            app.MapPost(Route, static (long id, IDistributedLockHandle handle) => $"Paid with fencing token {handle.FencingToken}.").RequireLock("orders/{id}", Timeout);
        else if (redis?.GetDatabase() is { } database)
            app.MapPost(Route, (long id, CancellationToken aborted) => PayAsync(database, id, aborted));
        else
            app.MapPost(Route, static (long id) => $"Paid order {id}.");
        await app.RunAsync();
    }

    private static async Task<IResult> PayAsync(IDatabase database, long id, CancellationToken aborted)
    {
        await using RedisDistributedLockHandle? handle = await new RedisDistributedLock($"orders/{id}", database).TryAcquireAsync(Timeout, aborted);
        return handle is null ? Results.Conflict() : Results.Text($"Paid order {id}.");
    }
}
