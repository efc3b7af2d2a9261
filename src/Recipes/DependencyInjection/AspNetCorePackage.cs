using System.Reflection;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Recipes;

/// <summary>
/// Adds the services of <c>Coordination.AspNetCore</c> if the application references that package. Its <c>RequireLock</c> method needs them
/// but runs after the container is built, too late to add them. Reflection avoids a dependency on ASP.NET Core.
/// </summary>
internal static class AspNetCorePackage
{
    private static readonly MethodInfo? Register =
        Type.GetType("Coordination.AspNetCore.PackageSetup, Coordination.AspNetCore", throwOnError: false)?.GetMethod("Register");

    public static void AddTo(IServiceCollection services, bool isDefaultClient) => Register?.Invoke(null, [services, isDefaultClient]);
}
