using Coordination.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes;

/// <summary>Resolves the services that all recipes use.</summary>
internal static class RecipeServices
{
    public static RecipeContext Recipes(this IServiceProvider services, object? key) => services.OfClient<RecipeContext>(key);

    /// <summary>Resolves a service by a client's key. Some containers throw on a keyed lookup with a null key.</summary>
    public static TService OfClient<TService>(this IServiceProvider services, object? key)
        where TService : notnull => key is null ? services.GetRequiredService<TService>() : services.GetRequiredKeyedService<TService>(key);

    /// <summary>Resolves the recipes' logger, which never throws.</summary>
    public static ILogger RecipesLog(this IServiceProvider services) => new ShieldedLogger(
        ((services.GetService<IStartupServices>() ?? services).GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance).CreateLogger("Coordination.Recipes"));
}
