using Coordination.Recipes;
using Microsoft.AspNetCore.Mvc.ApplicationModels;

namespace Coordination.AspNetCore;

/// <summary>Runs a controller action, or every action of a controller, under a distributed lock.</summary>
/// <remarks>
/// The response is 409 if the wait for the lock times out, and 503 if no server is available or the lock is lost. The action's
/// <see cref="CancellationToken"/> is canceled if the lock is lost, and the action can inject <see cref="IDistributedLockHandle"/>. For
/// minimal APIs, call <c>RequireLock</c> on the endpoint instead. With several locks, inject <see cref="IRequestLocks"/>.
/// </remarks>
/// <param name="template">The lock name, such as <c>orders/{id}</c>. Each placeholder names a parameter of the action.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method, AllowMultiple = true)]
public sealed class RequireLockAttribute(string template) : Attribute, IActionModelConvention, IControllerModelConvention
{
    /// <summary>Gets the lock name with its placeholders.</summary>
    public string Template { get; } = template;

    /// <summary>Gets or sets how long a request waits for the lock, or -1 to wait indefinitely. The default is 1000.</summary>
    public int TimeoutMilliseconds { get; set; } = LockTemplate.DefaultTimeoutMilliseconds;

    /// <summary>
    /// Gets or sets how long a request can hold the lock before it is canceled. The default, 0, uses <see cref="LockOptions.MaximumHoldTime"/>.
    /// </summary>
    public int MaximumHoldTimeMilliseconds { get; set; }

    private TimeSpan? MaximumHoldTime => MaximumHoldTimeMilliseconds == 0 ? null : TimeSpan.FromMilliseconds(MaximumHoldTimeMilliseconds);

    void IActionModelConvention.Apply(ActionModel action) => AddTo(action);

    void IControllerModelConvention.Apply(ControllerModel controller)
    {
        foreach (ActionModel action in controller.Actions)
            AddTo(action);
    }

    private void AddTo(ActionModel action) =>
        ActionLockFilter.Add(action, new(Template, TimeSpan.FromMilliseconds(TimeoutMilliseconds), MaximumHoldTime));
}
