using System.Reflection;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Recipes;

/// <summary>
/// Adds the services of <c>Coordination.AspNetCore</c> if the application references that package. <c>RequireLock</c> is called after the
/// container is built, so it cannot add them itself, and this package must not depend on ASP.NET Core.
/// </summary>
internal static class AspNetCorePackage
{
    private static readonly MethodInfo? Register =
        Type.GetType("Coordination.AspNetCore.PackageSetup, Coordination.AspNetCore", throwOnError: false)?.GetMethod("Register");

    public static void AddTo(IServiceCollection services) => Register?.Invoke(null, [services]);
}
