using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Decides where services are registered and found. The shared path is used in addition to <c>/services</c>, so that instances with and
/// without that setting find each other during a rolling deployment or a rollback.
/// </summary>
internal static class ServicePaths
{
    /// <summary>
    /// The default of the <c>BasePath</c> options. It is a string instance of its own, to tell it from an explicit <c>/services</c>. A flag
    /// in the setter could not do that, because the configuration binder assigns a property's current value back to it.
    /// </summary>
    public static readonly string Default = new("/services".AsSpan());

    /// <summary>Returns the value of a <c>BasePath</c> option, or null if it was never set.</summary>
    public static ZnodePath? Explicit(string basePath) => ReferenceEquals(basePath, Default) ? default(ZnodePath?) : new ZnodePath(basePath);

    public static RegistrationPair Register(RecipeContext context, ZnodePath? basePath, ServiceInstance instance)
    {
        if (basePath is not null || context.Client.SharedServices is not { } shared)
            return new(new(context, basePath ?? Default, instance), local: null);

        ServiceRegistration outside = new(context with { Client = shared.Client }, shared.Path, instance);
        return new(outside, IsDefault(shared) ? null : new(context, Default, instance));
    }

    public static IServiceDirectory OpenDirectory(RecipeContext context, ZnodePath? basePath)
    {
        if (basePath is not null || context.Client.SharedServices is not { } shared)
            return new ServiceDirectory(context, basePath ?? Default);

        ServiceDirectory outside = new(context with { Client = shared.Client }, shared.Path);
        return IsDefault(shared) ? outside : new SharedDirectory(outside, new(context, Default));
    }

    private static bool IsDefault(SharedServices shared) => shared.PathInChroot?.Value == Default;
}
