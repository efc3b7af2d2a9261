using Coordination.Client;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.ReleaseData;

/// <summary>
/// Runs a web application in which a request and background work wait for each other. Their znodes have each form of wait notes: an
/// endpoint, the locks that the caller holds, and both.
/// </summary>
internal static class DeadlockContent
{
    /// <returns>The running application. Its locks are stored if the server is killed first.</returns>
    public static async Task<IDisposable> WriteAsync(ICoordinationClient client, string connectionString)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { ApplicationName = "shop" });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRoutingCore().Configure<CoordinationOptions>(static options => options.SessionTimeout = TimeSpan.FromMinutes(10));
        builder.AddCoordination(connectionString).AddExceptionHandler();
        WebApplication application = builder.Build();
        ICoordinationClient own = application.Services.GetRequiredService<ICoordinationClient>();
        application.MapPost("/transfer/{from}/{to}", _ => TransferAsync(1, 2));
        await application.StartAsync();

        // The request does not get an answer, and closing its connection does not cancel its locks.
        using HttpClient http = new();
        _ = http.PostAsync(new Uri($"{application.Urls.Single()}/transfer/1/2"), content: null);
        _ = TransferAsync(2, 1);
        await UntilAsync(static found => found.Waiters.Any());
        return application;

        async Task TransferAsync(int from, int to)
        {
            await using IDistributedLockHandle first = await own.CreateLock($"/deadlock/{from}").AcquireAsync(Timeout.InfiniteTimeSpan);
            await UntilAsync(static found => found.Holders.Any());
            await using IDistributedLockHandle second = await own.CreateLock($"/deadlock/{to}").AcquireAsync(Timeout.InfiniteTimeSpan);
        }

        Task UntilAsync(Func<LockDescription, bool> condition) => HostedContent.WaitAsync(async () =>
            await client.ExistsAsync("/deadlock") is not null && (await RecipeInspector.ScanAsync(client, "/deadlock")).Locks.Count(condition) == 2);
    }
}
